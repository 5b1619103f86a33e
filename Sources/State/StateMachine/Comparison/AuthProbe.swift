internal import V3Model
internal import V3Store

/// A call of etcd's Auth service about one role or user, and this member's response to it.
package struct AuthProbe: Hashable, Sendable {
    package enum Method: String, Sendable {
        case role = "RoleGet"
        case user = "UserGet"
    }

    package let method: Method
    private let name: [UInt8]
    /// Encoded, with an empty header.
    package let response: [UInt8]

    fileprivate init(_ role: Role) {
        (method, name) = (.role, role.name)
        response = AuthRoleGetResponse(perm: role.keyPermission).encoded()
    }

    fileprivate init(_ user: User) {
        (method, name) = (.user, user.name)
        response = AuthUserGetResponse(roles: user.roles).encoded()
    }

    package var request: [UInt8] {
        switch method {
        case .role: AuthRoleGetRequest(role: String(exactBytes: name)).encoded()
        case .user: AuthUserGetRequest(name: String(exactBytes: name)).encoded()
        }
    }

    /// For a message that anyone may read, so it has no name.
    package var difference: String {
        method == .role ? "other permissions in a role" : "other roles for a user"
    }

    package func matches(_ other: [UInt8]) -> Bool {
        switch method {
        case .role:
            (try? AuthRoleGetResponse(perm: AuthRoleGetResponse.decode(other).perm))?.encoded()
                == response
        case .user:
            (try? AuthUserGetResponse(roles: AuthUserGetResponse.decode(other).roles))?.encoded()
                == response
        }
    }
}

extension MemberState {
    /// Changes with each user and role.
    package var authHash: UInt64 { v3.users.contentHash }

    /// etcd makes up the permissions of the role root.
    package var authProbes: [AuthProbe] {
        v3.users.roles.filter { !$0.name.elementsEqual("root".utf8) }.map { AuthProbe($0) }
            + v3.users.users.map { AuthProbe($0) }
    }
}
