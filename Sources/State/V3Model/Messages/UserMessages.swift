package struct UserAddOptions: WireMessage {
    package var noPassword: Bool

    package init(noPassword: Bool = false) {
        self.noPassword = noPassword
    }

    package init() { self.init(noPassword: false) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "no_password", &noPassword)
    }
}

/// A user as it is stored. The password is its bcrypt text.
package struct User: WireMessage {
    package var name: [UInt8]
    package var password: [UInt8]
    package var roles: [String]
    package var options: UserAddOptions?

    package init(
        name: [UInt8] = [], password: [UInt8] = [], roles: [String] = [],
        options: UserAddOptions? = nil
    ) {
        self.name = name
        self.password = password
        self.roles = roles
        self.options = options
    }

    package init() { self.init(name: []) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
        fields.field(2, "password", &password)
        fields.field(3, "roles", repeated: &roles)
        fields.field(4, "options", optional: &options)
    }
}

package struct AuthenticateRequest: WireMessage {
    package var name: String
    package var password: String

    package init(name: String = "", password: String = "") {
        self.name = name
        self.password = password
    }

    package init() { self.init(name: "") }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
        fields.field(2, "password", &password)
    }
}

/// A login as the log has it. The password was checked before, and is left out.
package struct InternalAuthenticateRequest: WireMessage {
    package var name: String
    package var password: String
    package var simpleToken: String

    package init(name: String = "", password: String = "", simpleToken: String = "") {
        self.name = name
        self.password = password
        self.simpleToken = simpleToken
    }

    package init() { self.init(name: "") }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
        fields.field(2, "password", &password)
        fields.field(3, "simple_token", &simpleToken)
    }
}

package struct AuthenticateResponse: WireMessage {
    package var header: ResponseHeader
    package var token: String

    package init(header: ResponseHeader = ResponseHeader(), token: String = "") {
        self.header = header
        self.token = token
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "token", &token)
    }
}

package struct AuthStatusResponse: WireMessage {
    package var header: ResponseHeader
    package var enabled: Bool
    package var authRevision: UInt64

    package init(
        header: ResponseHeader = ResponseHeader(), enabled: Bool = false, authRevision: UInt64 = 0
    ) {
        self.header = header
        self.enabled = enabled
        self.authRevision = authRevision
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "enabled", &enabled)
        fields.field(3, "authRevision", &authRevision)
    }
}

package struct AuthUserAddRequest: WireMessage {
    package var name: String
    package var password: String
    package var options: UserAddOptions?
    package var hashedPassword: String

    package init(
        name: String = "", password: String = "", options: UserAddOptions? = nil,
        hashedPassword: String = ""
    ) {
        self.name = name
        self.password = password
        self.options = options
        self.hashedPassword = hashedPassword
    }

    package init() { self.init(name: "") }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
        fields.field(2, "password", &password)
        fields.field(3, "options", optional: &options)
        fields.field(4, "hashedPassword", &hashedPassword)
    }
}

package struct AuthUserGetRequest: WireMessage {
    package var name: String

    package init(name: String = "") {
        self.name = name
    }

    package init() { self.init(name: "") }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
    }
}

package struct AuthUserGetResponse: WireMessage {
    package var header: ResponseHeader
    package var roles: [String]

    package init(header: ResponseHeader = ResponseHeader(), roles: [String] = []) {
        self.header = header
        self.roles = roles
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "roles", repeated: &roles)
    }
}

package struct AuthUserDeleteRequest: WireMessage {
    package var name: String

    package init(name: String = "") {
        self.name = name
    }

    package init() { self.init(name: "") }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
    }
}

package struct AuthUserChangePasswordRequest: WireMessage {
    package var name: String
    package var password: String
    package var hashedPassword: String

    package init(name: String = "", password: String = "", hashedPassword: String = "") {
        self.name = name
        self.password = password
        self.hashedPassword = hashedPassword
    }

    package init() { self.init(name: "") }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
        fields.field(2, "password", &password)
        fields.field(3, "hashedPassword", &hashedPassword)
    }
}

package struct AuthUserGrantRoleRequest: WireMessage {
    package var user: String
    package var role: String

    package init(user: String = "", role: String = "") {
        self.user = user
        self.role = role
    }

    package init() { self.init(user: "") }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "user", &user)
        fields.field(2, "role", &role)
    }
}

package struct AuthUserRevokeRoleRequest: WireMessage {
    package var name: String
    package var role: String

    package init(name: String = "", role: String = "") {
        self.name = name
        self.role = role
    }

    package init() { self.init(name: "") }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
        fields.field(2, "role", &role)
    }
}

package struct AuthUserListResponse: WireMessage {
    package var header: ResponseHeader
    package var users: [String]

    package init(header: ResponseHeader = ResponseHeader(), users: [String] = []) {
        self.header = header
        self.users = users
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "users", repeated: &users)
    }
}

package typealias AuthEnableRequest = EmptyMessage
package typealias AuthDisableRequest = EmptyMessage
package typealias AuthStatusRequest = EmptyMessage
package typealias AuthUserListRequest = EmptyMessage
package typealias AuthEnableResponse = HeaderResponse
package typealias AuthDisableResponse = HeaderResponse
package typealias AuthUserAddResponse = HeaderResponse
package typealias AuthUserDeleteResponse = HeaderResponse
package typealias AuthUserChangePasswordResponse = HeaderResponse
package typealias AuthUserGrantRoleResponse = HeaderResponse
package typealias AuthUserRevokeRoleResponse = HeaderResponse
