package import V3Model

extension Caller {
    /// The member itself, as when a lease expires. `root` exists whenever auth is on.
    package static let member = Caller(timeless: V3Auth.rootName)

    /// A caller whose identity no change of users can end, such as the holder of a certificate. Its
    /// rights are those at the time of each check.
    package init(timeless username: String) { self.init(username: username, authRevision: .max) }

    /// This caller after a wait, during which any user or role may have changed.
    package var afterWaiting: Caller { username.isEmpty ? self : Caller(timeless: username) }
}

/// Returns the first key of a lease that is not before `from`, or nil.
package typealias LeaseKeys = (_ lease: Int64, _ from: [UInt8]) -> [UInt8]?

/// The checks of permissions. All pass while auth is off.
extension UserTable {
    /// The check before an entry is applied. It also serves a read-only transaction.
    ///
    /// Compactions, alarms and grants of leases pass, because etcd's members log their own without
    /// a user. The API checks these before it proposes them: see `authorize(proposing:by:)`.
    package func authorize(
        _ command: V3Command, by caller: Caller, leases: LeaseKeys
    ) throws(V3Error) {
        guard isEnabled else { return }
        var check = KeyCheck(caller, self)
        switch command {
        case .put(let put): try check.require(put, leases)
        case .deleteRange(let deletion): try check.require(deletion)
        case .txn(let txn): try check.require(txn, leases)
        case .leaseRevoke(let request):
            try authorizeUser(caller)
            try check.require(lease: request.id, leases)
        case .auth(.authenticate): break
        case .auth: try authorizeRoot(caller)
        case .compaction, .alarm, .leaseGrant, .leaseCheckpoint, .other: break
        }
    }

    /// Whether `authorize` passes the write's general form.
    package func permits(_ write: PlainWrite, by caller: Caller, leases: LeaseKeys) -> Bool {
        guard caller.authRevision >= revision, let account = account(caller.username) else {
            return false
        }
        guard !account.isRoot else { return true }
        guard account.writable.span(containing: write.key) != nil,
            write.modRevision == nil || account.readable.span(containing: write.key) != nil
        else { return false }
        guard write.lease != 0 else { return true }
        return (try? KeyCheck(caller, self).require(keysOf: write.lease, \.writable, leases)) != nil
    }

    /// The checks that are made only before a client's command is proposed.
    package func authorize(proposing command: V3Command, by caller: Caller) throws(V3Error) {
        guard isEnabled else { return }
        switch command {
        case .alarm(let request) where request.action == .get: try authorizeUser(caller)
        case .compaction, .alarm: try authorizeRoot(caller)
        case .leaseGrant: try authorizeUser(caller)
        default: break
        }
    }

    package func authorize(reading range: KeyRange, by caller: Caller) throws(V3Error) {
        if isEnabled { try KeyCheck(caller, self).require(reading: range) }
    }

    package func authorize(readingKeysOf lease: Int64, by caller: Caller, leases: LeaseKeys)
        throws(V3Error)
    {
        if isEnabled { try KeyCheck(caller, self).require(keysOf: lease, \.readable, leases) }
    }

    /// Requires the role `root`.
    package func authorizeRoot(_ caller: Caller) throws(V3Error) {
        guard isEnabled else { return }
        try authorizeUser(caller)
        guard let account = account(caller.username) else { throw .userNotFound }
        guard account.isRoot else { throw .permissionDenied }
    }

    /// Requires a caller with a name.
    package func authorizeUser(_ caller: Caller) throws(V3Error) {
        if isEnabled, caller.username.isEmpty { throw .userNameEmpty }
    }

    /// A user may see itself.
    package func authorize(seeingUser name: String, by caller: Caller) throws(V3Error) {
        if name.isEmpty || Name(name) != Name(caller.username) { try authorizeRoot(caller) }
    }

    /// A user may see its own roles.
    package func authorize(seeingRole name: String, by caller: Caller) throws(V3Error) {
        if account(caller.username)?.holds(Name(name)) != true { try authorizeRoot(caller) }
    }
}

/// Checks the keys of one request. A request that names no key passes for every caller.
private struct KeyCheck {
    private let account: Account?
    /// Why the caller may touch no key.
    private let refusal: V3Error?
    /// A lease may have many keys, and a transaction may name it many times.
    private var checkedLeases: Set<Int64> = []

    init(_ caller: Caller, _ table: UserTable) {
        account = table.account(caller.username)
        refusal =
            switch caller.authRevision {
            case 0: .userNameEmpty
            case ..<table.revision: .authRevisionOld
            default: nil
            }
    }

    func require(reading range: KeyRange) throws(V3Error) {
        try require { $0.readable.contains(range) }
    }

    func require(writing range: KeyRange) throws(V3Error) {
        try require { $0.writable.contains(range) }
    }

    private func require(_ isCovered: (Account) -> Bool) throws(V3Error) {
        if let refusal { throw refusal }
        guard let account, account.isRoot || isCovered(account) else { throw .permissionDenied }
    }

    /// The end of a lease deletes its keys, so its users must be allowed to write them all.
    mutating func require(lease: Int64, _ leases: LeaseKeys) throws(V3Error) {
        guard lease != 0, account?.isRoot != true, checkedLeases.insert(lease).inserted else {
            return
        }
        try require(keysOf: lease, \.writable, leases)
    }

    /// Skips to the end of each permitted range, so a lease of any size costs a few searches.
    func require(keysOf lease: Int64, _ access: (Account) -> Rights, _ leases: LeaseKeys)
        throws(V3Error)
    {
        guard account?.isRoot != true else { return }
        var next = leases(lease, [])
        while let key = next {
            if let refusal { throw refusal }
            guard let span = account.flatMap({ access($0).span(containing: key) }) else {
                throw .permissionDenied
            }
            next = span.end.flatMap { leases(lease, $0) }
        }
    }

    mutating func require(_ put: PutRequest, _ leases: LeaseKeys) throws(V3Error) {
        try require(writing: KeyRange(key: put.key))
        try require(lease: put.lease, leases)
        if put.prevKv { try require(reading: KeyRange(key: put.key)) }
    }

    func require(_ deletion: DeleteRangeRequest) throws(V3Error) {
        try require(writing: deletion.range)
        if deletion.prevKv { try require(reading: deletion.range) }
    }

    /// Checks both branches. Decoding has limited the depth.
    mutating func require(_ txn: TxnRequest, _ leases: LeaseKeys) throws(V3Error) {
        for compare in txn.compare { try require(reading: compare.range) }
        for operation in [txn.success, txn.failure].joined() {
            switch operation {
            case .empty: break
            case .range(let request): try require(reading: request.range)
            case .put(let put): try require(put, leases)
            case .deleteRange(let deletion): try require(deletion)
            case .txn(let inner): try require(inner, leases)
            }
        }
    }
}
