import Cluster
import Models
import RaftModel
import StateMachine
import V3Model
import V3Store

/// Applies the committed v3 entries to `V3Reference` and `AccessReference`, and judges the
/// members' answers by them.
///
/// A write of `V3Calls` has its number as the user name in its entry. A member's own entries are
/// root's.
final class V3Checker {
    private(set) var model = V3Reference()
    private(set) var access = AccessReference()
    private(set) var isOn = false
    /// An imported state takes writes before its adoption.
    private var isImported = false
    /// nil while auth is off.
    private(set) var authEnabledAt: Int64?
    /// The work of the longest deletion or compare in an entry, by its index. Deleting one key and
    /// comparing 16 count as 1.
    private(set) var workCounts: [UInt64: Int] = [:]
    /// The users after each entry that has changed them, and the size after each v3 entry.
    private var accesses: [(index: UInt64, access: AccessReference)] = []
    private var sizes: [(index: UInt64, bytes: Int)] = [(0, 0)]
    var leases: LeaseChecker
    /// A member that cannot apply v3 entries yet.
    var oldMember: MemberID?
    /// The entry and the result of each write that is committed.
    private var results: [String: (index: UInt64, result: Result<V3Result, V3Error>)] = [:]
    /// The writes that a member has refused with the promise that nothing was written.
    private var refused: Set<String> = []
    /// The model's revisions after each v3 entry.
    private var revisions: [(index: UInt64, revision: Int64, compacted: Int64)] = [(0, 1, -1)]
    /// The indices of the compactions, including those that were refused.
    private var compactions: [UInt64] = []
    private(set) var coverage = Coverage()

    init(_ scenario: Scenario) { leases = LeaseChecker(scenario) }

    // MARK: The log

    func begins(with history: EtcdHistory) {
        isImported = true
        for (index, command) in history.effects {
            _ = try? model.apply(command)
            revisions.append((index, model.revision, model.compactRevision))
            if case .leaseGrant(let grant) = command { leases.granted(grant, now: 0) }
        }
    }

    /// - Parameter reference: has just applied the entry.
    func committed(_ entry: Entry, _ reference: ReferenceState, now: Int64) throws(Violation) {
        guard entry.kind == .normal else { return }
        let kind = LogCommand(entry.data)
        if kind == .adoption, !isOn { coverage.count(.etcdDataAdopted) }
        if kind.isV3Switch || kind == .adoption { return try switchOn(reference.membership) }
        guard var request = entry.v3, EtcdAnnouncement(entry.data) == nil else { return }
        guard isOn || isImported else {
            throw Violation("v3 is switched on before its first write", "entry \(entry.index)")
        }
        if !isOn { request.command = asOnEtcd(request.command, reference.membership) }
        let result =
            try applyRights(request, reference, at: entry.index, now: now)
            ?? Result { () throws(V3Error) in try model.apply(request.command) }
        guard reference.v3Result == result else {
            throw Violation(
                "v3 commands do what etcd's do",
                "entry \(entry.index), \(request.command), gives "
                    + "\(String(describing: reference.v3Result)) and not \(result)")
        }
        revisions.append((entry.index, model.revision, model.compactRevision))
        try note(request.header.username, result, at: entry.index)
        if case .compaction = request.command { compactions.append(entry.index) }
        if entry.index % 32 == 0, let broken = reference.v3Keys.brokenInvariant {
            throw Violation(broken, "not so in the v3 store after entry \(entry.index)")
        }
        guard !reference.hasReadRange else {
            throw Violation("only the member that answers reads ranges", "entry \(entry.index)")
        }
        guard case .success(let response) = result else { return }
        sizes.append((entry.index, reference.v3Keys.quotaBytes))
        noteCompares(in: request.command, response, at: entry.index)
        noteDeletions(in: response, at: entry.index)
        try noteSuccess(of: request, reference.v3Keys, now: now)
    }

    /// etcd has a least TTL, and its followers do not read the ranges of a write.
    private func asOnEtcd(_ command: V3Command, _ membership: Membership) -> V3Command {
        switch command {
        case .leaseGrant(var grant):
            grant.ttl = max(grant.ttl, StateOptions().etcdLeaseTTLMin)
            return .leaseGrant(grant)
        case .txn(var txn) where membership.members.count > 1:
            let operations = txn.success + txn.failure
            let revisions = operations.compactMap {
                if case .range(let r) = $0 { r.revision } else { nil }
            }
            guard revisions.count < operations.count,
                revisions.contains(where: {
                    $0 > model.revision || ($0 != 0 && $0 < model.compactRevision)
                })
            else { return command }
            func drop(_ op: RequestOp) -> RequestOp { if case .range = op { .empty } else { op } }
            (txn.success, txn.failure) = (txn.success.map(drop), txn.failure.map(drop))
            return .txn(txn)
        default: return command
        }
    }

    /// Returns the store's error if the rights refuse the entry, or nil if it goes on to the keys.
    private func applyRights(
        _ request: V3Entry, _ reference: ReferenceState, at index: UInt64, now: Int64
    ) throws(Violation) -> Result<V3Result, V3Error>? {
        var isAccepted = access.permits(request.command, by: request.header.caller)
        if case .auth(let command) = request.command {
            isAccepted = isAccepted && access.apply(command)
            accesses.append((index, access))
            authEnabledAt = access.isEnabled ? authEnabledAt ?? now : nil
            if isAccepted, access.isEnabled { coverage.count(.rightsChanged) }
        } else if access.isEnabled {
            coverage.count(isAccepted ? .writePermitted : .writeDenied)
        }
        guard !isAccepted else { return nil }
        guard case .failure? = reference.v3Result else {
            throw Violation(
                "writes follow the rights at their place in the log",
                "entry \(index) is applied: \(request)")
        }
        return reference.v3Result
    }

    /// Compares that hold have seen all keys of their ranges.
    private func noteCompares(in command: V3Command, _ result: V3Result, at index: UInt64) {
        guard case .txn(let request) = command, case .txn(let response) = result, response.succeeded
        else { return }
        let before = revisions[revisions.count - 2].revision
        let keysCount = request.compare.map { model.keys(in: $0.range, at: before).count }.max()
        guard let keysCount, keysCount >= 32 else { return }
        coverage.count(.longCompare)
        workCounts[index] = keysCount / 16
    }

    private func noteDeletions(in result: V3Result, at index: UInt64) {
        let responses: [ResponseOp] =
            switch result {
            case .deleteRange(let response): [.deleteRange(response)]
            case .txn(let response): ResponseOp.txn(response).flattened
            default: []
            }
        for case .deleteRange(let response) in responses where response.deleted > 1 {
            workCounts[index] = max(workCounts[index] ?? 0, Int(response.deleted))
        }
    }

    private func switchOn(_ membership: Membership) throws(Violation) {
        if let oldMember, membership.ids.contains(oldMember) {
            throw Violation("v3 waits for all members", "it is on, and \(oldMember) is too old")
        }
        if !isOn { coverage.count(.v3SwitchedOn) }
        isOn = true
    }

    private func note(
        _ name: String, _ result: Result<V3Result, V3Error>, at index: UInt64
    ) throws(Violation) {
        guard Int(name) != nil else { return }
        guard results.updateValue((index, result), forKey: name) == nil else {
            throw Violation("writes take effect once", "entry \(index) repeats the write \(name)")
        }
        try checkIsNotBothRefusedAndCommitted(name)
    }

    private func noteSuccess(
        of request: V3Entry, _ keys: RevisionView, now: Int64
    ) throws(Violation) {
        let isMembersOwn = request.header.username == "root"
        switch request.command {
        case .leaseGrant(let grant):
            leases.granted(grant, now: now)
        case .leaseRevoke(let revocation):
            try leases.ended(revocation.id, byExpiry: isMembersOwn, now: now)
            coverage.count(isMembersOwn ? .leaseExpired : .leaseRevoked)
            if keys.keys(in: .all, at: 0).contains(where: { $0.lease == revocation.id }) {
                throw Violation("keys go with their lease", "a key of \(revocation.id) is left")
            }
        case .leaseCheckpoint: coverage.count(.leaseCheckpointed)
        case .compaction: coverage.count(isMembersOwn ? .v3CompactedByMember : .v3Compacted)
        case .alarm(let alarm):
            coverage.count(alarm.action == .activate ? .noSpaceRaised : .noSpaceEnded)
        default: break
        }
    }

    // MARK: Answers

    func answered(
        _ name: String, _ result: Result<V3Result, V3Error>, at index: UInt64, by member: MemberID
    ) throws(Violation) {
        guard let expected = results[name], expected == (index, result) else {
            throw Violation(
                "v3 answers are those of their entries",
                "\(member) answers the write \(name) with \(result) from entry \(index)")
        }
    }

    func refusedForGood(_ name: String) throws(Violation) {
        refused.insert(name)
        try checkIsNotBothRefusedAndCommitted(name)
    }

    private func checkIsNotBothRefusedAndCommitted(_ name: String) throws(Violation) {
        guard refused.contains(name), let index = results[name]?.index else { return }
        throw Violation("refused writes have no effect", "the write \(name) is entry \(index)")
    }

    /// Checks a read-only transaction on a view that a member had after the entry `index`.
    func read(_ request: TxnRequest, in view: RevisionView, at index: UInt64) throws(Violation) {
        let (_, revision, compacted) = revisions.last { $0.index <= index } ?? revisions[0]
        var past = model.earlier(revision: revision, compactRevision: compacted)
        let expected = Result { () throws(V3Error) in try past.apply(.txn(request)) }
        let result = Result { () throws(V3Error) in try view.read(request).resolved() }
        guard result != expected else { return }
        throw Violation(
            "v3 reads show their revision",
            "\(request) after entry \(index) gives \(result) and not \(expected)")
    }

    // MARK: The past

    func changes(in range: KeyRange, from revision: Int64) -> [V3Reference.Change] {
        model.changes.reversed().prefix { $0.main >= revision }.reversed()
            .filter { range.contains($0.key) }
    }

    func access(at index: UInt64) -> AccessReference {
        accesses.last { $0.index <= index }?.access ?? AccessReference()
    }

    /// Returns the largest size of the keys after the entry `index` or a later one.
    func quotaBytesMax(since index: UInt64) -> Int {
        let first = sizes.lastIndex { $0.index <= index } ?? 0
        return sizes[first...].reduce(0) { max($0, $1.bytes) }
    }

    func compactionsCount(after index: UInt64) -> Int {
        compactions.reversed().prefix { $0 > index }.count
    }
}

extension Entry {
    /// nil if it is no request of the v3 API.
    var v3: V3Entry? {
        kind == .normal && LogCommand(data) == .v3 ? try? V3Entry.decode(data) : nil
    }
}

extension ResponseOp {
    /// The response and all that are nested in it.
    var flattened: [ResponseOp] {
        if case .txn(let txn) = self { txn.responses.flatMap(\.flattened) } else { [self] }
    }
}
