import TextFormats

/// The users and roles in the store. Each is decoded when first needed and cached until the owner
/// calls `forget`, which it does after each change below `/2`.
///
/// The tree is a parameter of each call and must be the current one.
package struct AuthDirectory {
    /// An entry, and the index to compare with when it is changed.
    package struct Found<Value> {
        package var value: Value
        package var modifiedIndex: UInt64
    }

    private var users: [[UInt8]: Found<User>] = [:]
    private var roles: [[UInt8]: Found<Role>] = [:]

    package init() {}

    package mutating func forget() {
        users.removeAll(keepingCapacity: true)
        roles.removeAll(keepingCapacity: true)
    }

    /// Returns a tree with all that this type reads, and without the clients' keys.
    package static func excerpt(of tree: Tree) -> Tree {
        var excerpt = Tree()
        if let entries = node(Array("/2".utf8), tree) {
            TreeNode.insert(entries.item, into: Tree.children(of: &excerpt.root))
        }
        return excerpt
    }

    // MARK: - Entries

    /// Whether auth is enabled. Throws if the entry is malformed: then all requests are denied.
    package func isEnabled(_ tree: Tree) throws(AuthError) -> Bool {
        guard let node = Self.node(V2Auth.enabledPath, tree) else { return false }
        let text = node.withValue { Array($0) }
        switch try? JSONValue(parsing: text) {
        case .bool(let isEnabled): return isEnabled
        default: throw .unreadable(V2Auth.enabledPath, "it is neither true nor false")
        }
    }

    package mutating func user(_ name: [UInt8], _ tree: Tree) throws(AuthError) -> Found<User>? {
        if let user = users[name] { return user }
        let path = V2Auth.usersPath
        guard var user = try Self.entry(name, below: path, tree, decode: User.init(entry:)) else {
            return nil
        }
        guard user.value.name == name else {
            throw .unreadable(path + Self.slash + name, "it belongs to a different user")
        }
        user.value = user.value.withRootsRole
        users[name] = user
        return user
    }

    /// Returns the role, or nil if there is none. The role root always exists.
    package mutating func role(_ name: [UInt8], _ tree: Tree) throws(AuthError) -> Role? {
        name == V2Auth.rootName ? .root : try storedRole(name, tree)?.value
    }

    mutating func storedRole(_ name: [UInt8], _ tree: Tree) throws(AuthError) -> Found<Role>? {
        if let role = roles[name] { return role }
        let path = V2Auth.rolesPath
        guard let role = try Self.entry(name, below: path, tree, decode: Role.init(entry:)) else {
            return nil
        }
        guard role.value.name == name else {
            throw .unreadable(path + Self.slash + name, "it belongs to a different role")
        }
        roles[name] = role
        return role
    }

    // MARK: - Permissions

    /// The verified sender of a request.
    package enum Identity: Equatable, Sendable {
        case guest
        /// - Parameter hash: the stored hash that the password was verified against.
        case user([UInt8], hash: [UInt8])
    }

    /// The access to a key that a request needs.
    package struct KeyAccess {
        /// The path after `/v2/keys`.
        package var key: UnsafeRawBufferPointer
        package var isWrite: Bool
        package var isRecursive: Bool

        package init(key: UnsafeRawBufferPointer, isWrite: Bool, isRecursive: Bool) {
            (self.key, self.isWrite, self.isRecursive) = (key, isWrite, isRecursive)
        }
    }

    /// Whether the identity's roles permit the access. Throws if none of the readable roles permits
    /// it and another cannot be read.
    package mutating func allows(
        _ identity: Identity, _ access: KeyAccess, _ tree: Tree
    ) throws(AuthError) -> Bool {
        guard case .user(let name, let hash) = identity else {
            // etcd ignores recursion for guests.
            var access = access
            access.isRecursive = false
            guard let role = try role(V2Auth.guestName, tree) else { return false }
            return Self.permits(role, access)
        }
        guard let user = try user(name, tree)?.value, user.passwordHash == hash else {
            return false
        }
        var readError: AuthError?
        for name in user.roles ?? [] {
            do throws(AuthError) {
                if let role = try role(name, tree), Self.permits(role, access) { return true }
            } catch {
                readError = error
            }
        }
        if let readError { throw readError }
        return false
    }

    /// Whether the identity may change users, roles and members, and take backups.
    package mutating func isRoot(_ identity: Identity, _ tree: Tree) throws(AuthError) -> Bool {
        guard case .user(let name, let hash) = identity, let user = try user(name, tree)?.value
        else { return false }
        return user.passwordHash == hash && user.isRoot
    }

    /// Returns the patterns of all keys that the identity's roles permit.
    package mutating func permissions(
        of identity: Identity, _ tree: Tree
    ) throws(AuthError) -> (read: [[UInt8]], write: [[UInt8]]) {
        var names = [V2Auth.guestName]
        if case .user(let name, _) = identity { names = try user(name, tree)?.value.roles ?? [] }
        var (read, write) = ([[UInt8]](), [[UInt8]]())
        for name in names {
            let permissions = try role(name, tree)?.permissions
            read += permissions?.read ?? []
            write += permissions?.write ?? []
        }
        return (read, write)
    }

    private static func permits(_ role: Role, _ access: KeyAccess) -> Bool {
        if role.name == V2Auth.rootName { return true }
        let patterns = access.isWrite ? role.permissions.write : role.permissions.read
        guard let patterns else { return false }
        return patterns.contains {
            KeyPattern.matches($0, access.key, isRecursive: access.isRecursive)
        }
    }

    // MARK: - The tree

    private static let slash = [UInt8(ascii: "/")]

    static func node(_ path: [UInt8], _ tree: Tree) -> Node? {
        path.withUnsafeBytes { path in try? tree.node(at: path) }
    }

    private static func entry<Value>(
        _ name: [UInt8], below folder: [UInt8], _ tree: Tree,
        decode: ([UInt8]) throws(JSONError) -> Value
    ) throws(AuthError) -> Found<Value>? {
        guard V2Auth.isComponent(name) else { return nil }
        let path = folder + slash + name
        guard let node = node(path, tree) else { return nil }
        guard !node.isDirectory else { throw .unreadable(path, "it is a directory") }
        do throws(JSONError) {
            let value = try decode(node.withValue { Array($0) })
            return Found(value: value, modifiedIndex: node.modifiedIndex)
        } catch {
            throw .unreadable(path, "\(error)")
        }
    }

    /// Returns the names in byte order, without hidden ones, as etcd lists them.
    func names(below folder: [UInt8], _ tree: Tree) -> [[UInt8]] {
        guard let node = Self.node(folder, tree) else { return [] }
        var names: [[UInt8]] = []
        var walk = node.walk(isRecursive: false, skipsHidden: true)
        while let step = walk.next() {
            switch step {
            case .file(let child), .open(let child): names.append(child.withName { Array($0) })
            case .close: break
            }
        }
        return names
    }
}
