import Cluster
import MemberEngine
import RaftModel
import StateMachine

/// The responses of one comparison. A round that was given up can still get some, and is not read.
final class ComparisonRound {
    /// This member's applied index and revision at the start.
    let index: UInt64
    let revision: Int64
    let startedAt: Int64
    private(set) var samples: [MemberID: EtcdSample] = [:]
    private(set) var sampleFailure: String?
    private(set) var hashes: [MemberID: KeyHash] = [:]
    /// The revisions that the members have reached, also if they have refused the hash.
    private(set) var newest: [MemberID: Int64] = [:]
    private(set) var hashing: (revision: Int64, since: Int64)?
    private var openCount = 0

    var isWaiting: Bool { openCount > 0 }

    init(sampling etcds: [Member], _ engine: Engine, _ io: any EtcdPeerIO, now: Int64) {
        (index, revision) = (engine.appliedIndex, engine.state.v3Space.revision)
        (startedAt, openCount) = (now, etcds.count)
        for etcd in etcds {
            io.sample(etcd) { [self] result in
                openCount -= 1
                switch result {
                case .success(let sample): samples[etcd.id] = sample
                case .failure(let error): sampleFailure = error.description
                }
            }
        }
    }

    /// - Parameter isCompacted: an etcd tells an older hash for the revision of its compaction,
    ///   unless it is asked for the newest.
    func hash(
        _ members: [MemberID], at revision: Int64, isCompacted: Bool, _ io: any EtcdPeerIO,
        now: Int64
    ) {
        func take(_ hash: KeyHash?, of member: MemberID, isOfNewest: Bool) {
            if !isOfNewest || hash?.newestRevision == revision { hashes[member] = hash }
            (newest[member], openCount) = (hash?.newestRevision, openCount - 1)
        }
        (hashing, openCount) = ((revision, now), members.count)
        for member in members {
            io.hash(of: member, at: isCompacted ? 0 : revision) { hash in
                guard hash == nil, !isCompacted else {
                    return take(hash, of: member, isOfNewest: isCompacted)
                }
                io.hash(of: member, at: 0) { take($0, of: member, isOfNewest: true) }
            }
        }
    }
}
