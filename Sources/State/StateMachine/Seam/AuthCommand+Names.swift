import V3Model

extension AuthCommand {
    /// Whether it names a user or a role by bytes that are not UTF-8.
    var hasByteNames: Bool { names.contains { !$0.utf8.elementsEqual($0.exactBytes) } }

    /// The users and roles that it changes or refers to.
    private var names: [String] {
        switch self {
        case .enable, .disable, .authenticate: []
        case .userAdd(let request): [request.name]
        case .userDelete(let request): [request.name]
        case .userChangePassword(let request): [request.name]
        case .userGrantRole(let request): [request.user, request.role]
        case .userRevokeRole(let request): [request.name, request.role]
        case .roleAdd(let request): [request.name]
        case .roleDelete(let request): [request.role]
        case .roleGrantPermission(let request): [request.name]
        case .roleRevokePermission(let request): [request.role]
        }
    }
}
