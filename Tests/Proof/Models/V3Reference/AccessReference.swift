package import V3Model

/// etcd's v3 users, roles and rights in their plainest form. It knows no password and no lease, and
/// shares no code with the store.
package struct AccessReference {
    package private(set) var isEnabled = false
    /// The roles of each user.
    package private(set) var users: [String: Set<String>] = [:]
    package private(set) var roles: [String: [Permission]] = [:]
    private var revision: UInt64 = 1

    package init() {}

    // MARK: - Rights

    /// Whether an entry of the log may be applied.
    package func permits(_ command: V3Command, by caller: Caller) -> Bool {
        switch command {
        case .put(let put): permits(.put(put) as RequestOp, caller)
        case .deleteRange(let deletion): permits(.deleteRange(deletion) as RequestOp, caller)
        case .txn(let txn): permits(.txn(txn) as RequestOp, caller)
        case .auth(.authenticate): true
        case .auth: !isEnabled || isRoot(caller.username)
        default: true
        }
    }

    package func permits(reading range: KeyRange, by name: String) -> Bool {
        permits(.read, range, Caller(username: name, authRevision: revision))
    }

    package func isRoot(_ name: String) -> Bool { users[name]?.contains("root") == true }

    private func permits(_ operation: RequestOp, _ caller: Caller) -> Bool {
        func mayWrite(_ range: KeyRange, reads: Bool) -> Bool {
            permits(.write, range, caller) && (!reads || permits(.read, range, caller))
        }
        return switch operation {
        case .empty: true
        case .range(let request): permits(.read, request.range, caller)
        case .put(let put): mayWrite(KeyRange(key: put.key), reads: put.prevKv)
        case .deleteRange(let deletion): mayWrite(deletion.range, reads: deletion.prevKv)
        case .txn(let txn):
            txn.compare.allSatisfy { permits(.read, $0.range, caller) }
                && (txn.success + txn.failure).allSatisfy { permits($0, caller) }
        }
    }

    /// A gap in the rights begins where the range begins, or where a permission ends.
    private func permits(_ access: Permission.Access, _ range: KeyRange, _ caller: Caller) -> Bool {
        guard isEnabled else { return true }
        guard caller.authRevision >= revision else { return false }
        let granted = (users[caller.username] ?? []).flatMap { roles[$0] ?? [] }
            .filter { $0.permType == access || $0.permType == .readWrite }.map(\.range)
        let ends = granted.map { $0.isSingleKey ? $0.key + [0] : $0.end }
        return isRoot(caller.username)
            || ([range.key] + ends.filter { range.contains($0) }).allSatisfy { key in
                granted.contains { $0.contains(key) }
            }
    }

    // MARK: - Changes

    /// Returns false if etcd refuses the command. Root must not delete or demote itself.
    package mutating func apply(_ command: AuthCommand) -> Bool {
        switch command {
        case .authenticate(let request): return isEnabled && users[request.name] != nil
        case .enable:
            isEnabled = isEnabled || isRoot("root")
            return isEnabled
        case .disable:
            guard exchange(&isEnabled, with: false) else { return true }
        case .userAdd(let request):
            guard users[request.name] == nil else { return false }
            users[request.name] = []
        case .userDelete(let request):
            guard users.removeValue(forKey: request.name) != nil else { return false }
        case .userChangePassword(let request):
            guard users[request.name] != nil else { return false }
        case .userGrantRole(let request):
            guard request.role == "root" || roles[request.role] != nil,
                let isNew = users[request.user]?.insert(request.role).inserted
            else { return false }
            guard isNew else { return true }
        case .userRevokeRole(let request):
            guard users[request.name]?.remove(request.role) != nil else { return false }
        case .roleAdd(let request):
            guard roles[request.name] == nil else { return false }
            roles[request.name] = []
        case .roleDelete(let request):
            guard roles.removeValue(forKey: request.role) != nil else { return false }
            users = users.mapValues { $0.subtracting([request.role]) }
        case .roleGrantPermission(let request):
            guard let new = request.perm, let old = roles[request.name] else { return false }
            roles[request.name] = Self.granting(new, to: old)
        case .roleRevokePermission(let request):
            let range = KeyRange(key: request.key, end: request.rangeEnd)
            guard roles[request.role]?.contains(where: { $0.range == range }) == true else {
                return false
            }
            roles[request.role]?.removeAll { $0.range == range }
        }
        revision += 1
        return true
    }

    /// etcd replaces only the oldest permission with the same first key.
    private static func granting(_ new: Permission, to old: [Permission]) -> [Permission] {
        guard let first = old.firstIndex(where: { $0.key == new.key }),
            old[first].range == new.range
        else { return old + [new] }
        return old[..<first] + [new] + old[(first + 1)...]
    }
}
