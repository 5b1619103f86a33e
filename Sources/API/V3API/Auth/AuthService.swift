import ClientPort
import GRPCServer
import StateMachine
import V3Model
import V3Store

/// `etcdserverpb.Auth`. Only changes and logins go into the log, and no password does.
final class AuthService: V3Service {
    private unowned let v3: V3Loop
    private let clock: TokenClock

    init(_ v3: V3Loop) { (self.v3, clock) = (v3, TokenClock(v3)) }

    func tick(now: Int64) { clock.tick(now: now) }

    var methods: [String: Method] {
        let methods = [
            "Authenticate": authenticate,
            "AuthEnable": change { (_: EmptyMessage) in .enable },
            "AuthDisable": change { (_: EmptyMessage) in .disable },
            "AuthStatus": query(Self.status),
            "UserAdd": change(AuthCommand.userAdd),
            "UserDelete": change(AuthCommand.userDelete),
            "UserChangePassword": change(AuthCommand.userChangePassword),
            "UserGrantRole": change(AuthCommand.userGrantRole),
            "UserRevokeRole": change(AuthCommand.userRevokeRole),
            "UserGet": query(Self.user),
            "UserList": query(Self.users),
            "RoleAdd": change(AuthCommand.roleAdd),
            "RoleDelete": change(AuthCommand.roleDelete),
            "RoleGrantPermission": change(AuthCommand.roleGrantPermission),
            "RoleRevokePermission": change(AuthCommand.roleRevokePermission),
            "RoleGet": query(Self.role),
            "RoleList": query(Self.roles),
        ]
        return Dictionary(uniqueKeysWithValues: methods.map { ("/etcdserverpb.Auth/" + $0, $1) })
    }

    /// Does not identify the caller, because a client sends its expired token here, too.
    private var authenticate: Method {
        .unary { [unowned v3] call, bytes in
            call.attempt { () throws(V3Error) in
                try v3.admit(call)
                let request: AuthenticateRequest = try v3.decode(bytes)
                (call as? AuditedCall)?.describe(request, by: .success(Caller()))
                LoginCall(v3: v3, call: call, request: request).start()
            }
        }
    }

    // MARK: - Changes

    /// The check before the proposal keeps other users from having passwords hashed.
    private func change<Request: WireMessage>(
        _ command: @escaping (Request) -> AuthCommand
    ) -> Method {
        v3.unary { [unowned self] (call, request: Request, caller) in
            v3.asRoot(caller, for: call) { [self] caller in
                hidePassword(in: command(request), for: call) { [self] in propose($0, caller, call)
                }
            }
        }
    }

    private func propose(_ command: AuthCommand, _ caller: Caller, _ call: any Call) {
        guard call.isOpen else { return }
        v3.propose(.auth(command), by: caller, for: call) { [v3] call, _ in
            call.reply(HeaderResponse(header: v3.header(revision: v3.outline.revision)))
        }
    }

    /// Puts a hash in the place of the command's password. A request may bring its own hash
    /// instead.
    private func hidePassword(
        in command: AuthCommand, for call: any Call, then: @escaping (AuthCommand) -> Void
    ) {
        func hash(_ password: String, into command: @escaping (String) -> AuthCommand) {
            v3.callers.passwords.hash(password) { hash in
                call.attempt { () throws(V3Error) in then(command(try hash.get())) }
            }
        }
        switch command {
        case .userAdd(let user) where user.options?.noPassword == true:
            then(.userAdd(.init(name: user.name, options: user.options)))
        case .userAdd(let user) where !user.password.isEmpty || user.hashedPassword.isEmpty:
            hash(user.password) {
                .userAdd(.init(name: user.name, options: user.options, hashedPassword: $0))
            }
        case .userChangePassword(let user) where !user.password.isEmpty:
            hash(user.password) { .userChangePassword(.init(name: user.name, hashedPassword: $0)) }
        default: then(command)
        }
    }

    // MARK: - Queries

    private struct Query {
        let users: UserTable
        let caller: Caller
        let header: ResponseHeader
    }

    private func query<Request: WireMessage>(
        _ answer: @escaping (Request, Query) throws(V3Error) -> some WireMessage
    ) -> Method {
        v3.unary { [unowned v3] (call, request: Request, caller) in
            v3.readOutline(isSerializable: false, for: call) { _ in
                v3.confirm(caller, for: call) { caller throws(V3Error) in
                    let header = v3.header(revision: v3.outline.revision)
                    let query = Query(users: v3.outline.users, caller: caller, header: header)
                    call.reply(try answer(request, query))
                }
            }
        }
    }

    private static func status(_: EmptyMessage, _ query: Query) throws(V3Error) -> some WireMessage
    {
        try query.users.authorizeRoot(query.caller)
        return AuthStatusResponse(
            header: query.header, enabled: query.users.isEnabled, authRevision: query.users.revision
        )
    }

    private static func user(
        _ request: AuthUserGetRequest, _ query: Query
    ) throws(V3Error) -> some WireMessage {
        try query.users.authorize(seeingUser: request.name, by: query.caller)
        guard let user = query.users.user(request.name) else { throw .userNotFound }
        return AuthUserGetResponse(header: query.header, roles: user.roles)
    }

    private static func users(_: EmptyMessage, _ query: Query) throws(V3Error) -> some WireMessage {
        try query.users.authorizeRoot(query.caller)
        let names = query.users.users.map { String(exactBytes: $0.name) }
        return AuthUserListResponse(header: query.header, users: names)
    }

    private static func role(
        _ request: AuthRoleGetRequest, _ query: Query
    ) throws(V3Error) -> some WireMessage {
        try query.users.authorize(seeingRole: request.role, by: query.caller)
        guard let role = query.users.role(request.role) else { throw .roleNotFound }
        return AuthRoleGetResponse(header: query.header, perm: role.keyPermission)
    }

    private static func roles(_: EmptyMessage, _ query: Query) throws(V3Error) -> some WireMessage {
        try query.users.authorizeRoot(query.caller)
        let names = query.users.roles.map { String(exactBytes: $0.name) }
        return AuthRoleListResponse(header: query.header, roles: names)
    }
}
