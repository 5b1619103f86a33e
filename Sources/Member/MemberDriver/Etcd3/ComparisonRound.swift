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

    func hash(_ members: [MemberID], at revision: Int64, _ io: any EtcdPeerIO, now: Int64) {
        (hashing, openCount) = ((revision, now), members.count)
        for member in members {
            io.hash(of: member, at: revision) { [self] hash in
                (hashes[member], openCount) = (hash, openCount - 1)
            }
        }
    }
}
