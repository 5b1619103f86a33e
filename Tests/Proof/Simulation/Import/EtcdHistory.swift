import Cluster
import Models
import Platform
import RaftModel
import StateMachine
import V3Model
import V3Store

/// The past of a cluster that has run etcd 3.5 until the run begins.
struct EtcdHistory {
    /// etcd's log. A majority has all of it.
    private(set) var entries: [Entry]
    /// The commands that took effect. Those of a restored snapshot are in no log.
    private(set) var effects: [(index: UInt64, command: V3Command)] = []
    private var model = V3Reference()

    private static let lease: Int64 = 77

    /// - Parameter isRestored: the members come from `etcdutl snapshot restore`, so their logs have
    ///   only the founders.
    init(_ founders: [Member], isRestored: Bool, _ random: SplitMix64) {
        entries = Bootstrap.entries(founders)
        var requests = RandomV3Requests(random: random, keysCount: 20)
        requests.leaseIDs = [Self.lease]
        log(ClusterCommand.setVersion(SemanticVersion(3, 5)).entryData(id: 1))
        accept(.leaseGrant(LeaseGrantRequest(ttl: 5, id: Self.lease)))
        for _ in 0..<40 {
            (requests.revision, requests.compactRevision) = (model.revision, model.compactRevision)
            switch requests.number(below: 20) {
            case 0: accept(.compaction(CompactionRequest(revision: requests.someRevision())))
            case 1, 2: runOutOfSpace(&requests)
            default: accept(requests.write())
            }
        }
        guard isRestored else { return }
        entries = Bootstrap.entries(founders)
        effects = effects.map { (UInt64(founders.count), $0.command) }
    }

    var lastIndex: UInt64 { UInt64(entries.count) }

    /// Returns the keys of a database that ends with the entry `index`.
    func keys(at index: UInt64) -> RevisionView {
        let store = RevisionStore()
        for effect in effects where effect.index <= index { _ = try? store.apply(effect.command) }
        return store.view
    }

    /// etcd refuses both puts, but kvd's own store would take the nested one.
    private mutating func runOutOfSpace(_ requests: inout RandomV3Requests) {
        accept(.alarm(AlarmRequest(action: .activate, memberID: 1, alarm: .noSpace)))
        var (inner, outer) = (TxnRequest(), TxnRequest())
        inner.success = [.put(PutRequest(key: requests.key()))]
        outer.success = [.txn(inner)]
        log(.txn(outer))
        log(.put(PutRequest(key: requests.key())))
        accept(.deleteRange(requests.deletion()))
        accept(.alarm(AlarmRequest(action: .deactivate, memberID: 1, alarm: .noSpace)))
    }

    /// Leaves out a command that fails, because etcd's releases differ in some of those.
    private mutating func accept(_ command: V3Command) {
        guard (try? model.apply(command)) != nil else { return }
        log(command)
        effects.append((lastIndex, command))
    }

    private mutating func log(_ command: V3Command) {
        log(Proposal(.v3(V3Entry(command))).entryData(id: lastIndex))
    }

    private mutating func log(_ data: [UInt8]) {
        entries.append(Entry(term: Bootstrap.term, index: lastIndex + 1, data: data))
    }
}
