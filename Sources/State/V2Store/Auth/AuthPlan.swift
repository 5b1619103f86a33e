package import RaftModel

/// A change that a client requests.
package enum AuthChange: Sendable {
    case putUser(UserRequest)
    case deleteUser([UInt8])
    case putRole(Role)
    case deleteRole([UInt8])
    case enable, disable

    /// The password to hash before the change can be planned, or nil if the change has none.
    package var password: [UInt8]? {
        guard case .putUser(let request) = self, !request.password.isEmpty else { return nil }
        return request.password
    }
}

/// The commands that carry out a change, given the current store.
package struct AuthPlan {
    package struct Step {
        package var command: Request
        /// The step only ensures that a node exists, so `nodeExists` counts as success.
        package var mayExist = false
    }

    /// The response after the last step.
    package struct Answer: Equatable {
        /// Whether the status is 201 instead of 200.
        package var isCreated = false
        /// JSON without a newline, or empty for no body.
        package var body: [UInt8] = []

        package init(isCreated: Bool = false, body: [UInt8] = []) {
            (self.isCreated, self.body) = (isCreated, body)
        }
    }

    package var steps: [Step]
    package var answer = Answer()

    package enum Outcome {
        case ready(AuthPlan)
        /// The change is allowed. Plan it again with the hash of this password.
        case needsHash(of: [UInt8])
        /// The change is refused. etcd carries out these steps before it refuses.
        case refused(AuthError, after: [Step])
    }

    /// - Parameter hash: the hash of `change.password`, or nil if it has not been computed yet.
    package static func make(
        _ change: AuthChange, hash: [UInt8]?, _ directory: inout AuthDirectory, _ tree: Tree
    ) -> Outcome {
        // The first pass runs without the hash, only to find out whether the change is allowed.
        var planner = Planner(tree: tree, hash: hash ?? [])
        do throws(AuthError) {
            let plan = try planner.plan(change, &directory)
            if hash == nil, let password = change.password { return .needsHash(of: password) }
            return .ready(plan)
        } catch {
            return .refused(error, after: planner.steps)
        }
    }

    /// Whether a step's error means that the store has changed since the plan was made.
    package static func isOutdated(by code: ErrorCode) -> Bool {
        switch code {
        case .keyNotFound, .compareFailed, .nodeExists: true
        default: false
        }
    }
}

private struct Planner {
    let tree: Tree
    /// The hash of the change's password, if it has one.
    let hash: [UInt8]
    var steps: [AuthPlan.Step] = []

    mutating func plan(
        _ change: AuthChange, _ directory: inout AuthDirectory
    ) throws(AuthError) -> AuthPlan {
        switch change {
        case .putUser(let request): return try put(request, &directory)
        case .deleteUser(let name): return try deleteUser(name, directory)
        case .putRole(let request): return try put(request, &directory)
        case .deleteRole(let name): return try deleteRole(name)
        case .enable: return try enable(&directory)
        case .disable: return try disable(directory)
        }
    }

    // MARK: Users

    private mutating func put(
        _ request: UserRequest, _ directory: inout AuthDirectory
    ) throws(AuthError) -> AuthPlan {
        guard V2Auth.isComponent(request.name) else { throw .badName(request.name) }
        if request.changesRoles, request.hasRoles { throw .rolesAndGrant }
        guard !request.password.contains(0) else { throw .zeroInPassword(request.name) }
        let found = try directory.user(request.name, tree)
        guard let found else {
            if request.changesRoles { throw .noUser(request.name) }
            return try create(request)
        }
        // Only a new user may be given a list of roles.
        if request.hasRoles {
            if request.password.isEmpty { throw .noPassword(request.name) }
            throw .userExists(request.name)
        }
        let new = try found.value.changed(
            by: request, newHash: request.password.isEmpty ? nil : hash)
        ensureDirectories()
        write(V2Auth.usersPath, new.name, new.entry, replacing: found.modifiedIndex)
        return AuthPlan(steps: steps, answer: .init(body: new.answer))
    }

    private mutating func create(_ request: UserRequest) throws(AuthError) -> AuthPlan {
        if request.password.isEmpty { throw .noPassword(request.name) }
        let user = request.newUser(hash: hash)
        ensureDirectories()
        write(V2Auth.usersPath, user.name, user.entry, replacing: nil)
        return AuthPlan(
            steps: steps, answer: .init(isCreated: !request.hasRoles, body: user.answer))
    }

    private mutating func deleteUser(
        _ name: [UInt8], _ directory: AuthDirectory
    ) throws(AuthError) -> AuthPlan {
        if name == V2Auth.rootName, try directory.isEnabled(tree) { throw .rootUserNeeded }
        ensureDirectories()
        guard delete(V2Auth.usersPath, name) else { throw .noUserToDelete(name) }
        return AuthPlan(steps: steps)
    }

    // MARK: Roles

    private mutating func put(
        _ request: Role, _ directory: inout AuthDirectory
    ) throws(AuthError) -> AuthPlan {
        if !request.createsRole, !request.permissions.isEmpty { throw .permissionsAndGrant }
        if request.name == V2Auth.rootName { throw .roleIsRoot }
        guard V2Auth.isComponent(request.name) else { throw .badName(request.name) }
        if request.createsRole {
            ensureDirectories()
            guard AuthDirectory.node(path(V2Auth.rolesPath, request.name), tree) == nil else {
                throw .roleExists(request.name)
            }
            write(V2Auth.rolesPath, request.name, request.json, replacing: nil)
            return AuthPlan(steps: steps, answer: .init(isCreated: true, body: request.json))
        }
        guard let found = try directory.storedRole(request.name, tree) else {
            throw .noRole(request.name)
        }
        let new = try found.value.changed(by: request)
        ensureDirectories()
        write(V2Auth.rolesPath, new.name, new.json, replacing: found.modifiedIndex)
        return AuthPlan(steps: steps, answer: .init(body: new.json))
    }

    private mutating func deleteRole(_ name: [UInt8]) throws(AuthError) -> AuthPlan {
        if name == V2Auth.rootName { throw .roleIsRoot }
        ensureDirectories()
        guard delete(V2Auth.rolesPath, name) else { throw .noRoleToDelete(name) }
        return AuthPlan(steps: steps)
    }

    // MARK: Enabling and disabling

    private mutating func enable(_ directory: inout AuthDirectory) throws(AuthError) -> AuthPlan {
        if try directory.isEnabled(tree) { throw .alreadyEnabled }
        guard try directory.user(V2Auth.rootName, tree) != nil else { throw .noRootUser }
        ensureDirectories()
        if try directory.role(V2Auth.guestName, tree) == nil {
            write(V2Auth.rolesPath, V2Auth.guestName, Role.guest.json, replacing: nil)
            steps[steps.count - 1].mayExist = true
        }
        setEnabled(true)
        return AuthPlan(steps: steps)
    }

    private mutating func disable(_ directory: AuthDirectory) throws(AuthError) -> AuthPlan {
        guard try directory.isEnabled(tree) else { throw .alreadyDisabled }
        setEnabled(false)
        return AuthPlan(steps: steps)
    }

    private mutating func setEnabled(_ isEnabled: Bool) {
        var command = Request(
            method: .put, path: V2Auth.enabledPath, value: Array("\(isEnabled)".utf8))
        if let index = AuthDirectory.node(V2Auth.enabledPath, tree)?.modifiedIndex {
            command.previousIndex = index
        } else {
            command.previousExists = true
        }
        steps.append(AuthPlan.Step(command: command))
    }

    // MARK: Commands

    /// etcd creates these with the first change: three directories and `/2/enabled`.
    private mutating func ensureDirectories() {
        for path in [V2Auth.root, V2Auth.usersPath, V2Auth.rolesPath]
        where AuthDirectory.node(path, tree) == nil {
            var command = Request(method: .put, path: path)
            (command.isDirectory, command.previousExists) = (true, false)
            steps.append(AuthPlan.Step(command: command, mayExist: true))
        }
        guard AuthDirectory.node(V2Auth.enabledPath, tree) == nil else { return }
        var command = Request(method: .put, path: V2Auth.enabledPath, value: Array("false".utf8))
        command.previousExists = false
        steps.append(AuthPlan.Step(command: command, mayExist: true))
    }

    private func path(_ folder: [UInt8], _ name: [UInt8]) -> [UInt8] {
        folder + [UInt8(ascii: "/")] + name
    }

    /// - Parameter index: the modified index of the entry to replace, or nil to create one.
    private mutating func write(
        _ folder: [UInt8], _ name: [UInt8], _ value: [UInt8], replacing index: UInt64?
    ) {
        var command = Request(method: .put, path: path(folder, name), value: value)
        if let index { command.previousIndex = index } else { command.previousExists = false }
        steps.append(AuthPlan.Step(command: command))
    }

    /// Returns whether the entry exists. A malformed entry can be deleted, too.
    private mutating func delete(_ folder: [UInt8], _ name: [UInt8]) -> Bool {
        let path = path(folder, name)
        guard AuthDirectory.node(path, tree) != nil else { return false }
        steps.append(AuthPlan.Step(command: Request(method: .delete, path: path)))
        return true
    }
}
