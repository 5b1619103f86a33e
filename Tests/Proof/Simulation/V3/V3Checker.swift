import Cluster
import Models
import RaftModel
import StateMachine
import V3Model
import V3Store

/// Applies the committed v3 entries to `V3Reference`, and judges the members' answers by it.
///
/// Each client's write names itself by the user name in its entry. A member's own entries are
/// root's.
final class V3Checker {
    private(set) var model = V3Reference()
    private(set) var isOn = false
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

    /// - Parameter reference: has just applied the entry.
    func committed(_ entry: Entry, _ reference: ReferenceState, now: Int64) throws(Violation) {
        guard entry.kind == .normal else { return }
        let kind = LogCommand(entry.data)
        if kind.isV3Switch { return try switchOn(reference.membership) }
        guard kind == .v3, let request = try? V3Entry.decode(entry.data) else { return }
        guard isOn else {
            throw Violation("v3 is switched on before its first write", "entry \(entry.index)")
        }
        let result = Result { () throws(V3Error) in try model.apply(request.command) }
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
        guard case .success = result else { return }
        try noteSuccess(of: request, reference.v3Keys, now: now)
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
        guard name != "root" else { return }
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

    /// Checks the events of a view from the revision `start` on. Returns their number.
    func events(from start: Int64, in view: RevisionView) throws(Violation) -> Int {
        let changes = model.changes.reversed().prefix { $0.main >= start }.reversed()
        let expected = changes.filter { $0.main <= view.revision }
            .map { model.event(of: $0, compactRevision: view.compactRevision) }
        guard view.revision <= model.revision, view.changes(from: start).elementsEqual(expected)
        else {
            throw Violation(
                "v3 watches get each event once, in order",
                "the events of the revisions \(start) to \(view.revision) differ")
        }
        return expected.count
    }

    func compactionsCount(after index: UInt64) -> Int {
        compactions.reversed().prefix { $0 > index }.count
    }
}
