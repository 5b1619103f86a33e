import Addresses
import Cluster
import LoadGenerator
import Logging
import NIOCore
import PeerTransport
import Raft
import RaftModel
import Sockets
import Storage
import StorageIO

/// A member without a store or clients: Raft, the log with its syncs, and the peer streams. While
/// it leads, it proposes entries by itself. Used on its event loop.
final class Replica {
    struct Status: Sendable {
        var isLeader: Bool
        var committedCount: UInt64
        /// That of the event loop's thread.
        var cpu: Nanoseconds
        var failure: String?
    }

    private static let cluster = ClusterID(1)
    /// As in a server, the last entries stay in memory for followers.
    private static let keptCount: UInt64 = 5000

    private var raft: Raft
    private let load: ReplicationTrial
    private let eventLoop: any EventLoop
    private var parts: (log: LogWriter<PosixStorage>, peers: PeerTransport, ticker: RepeatedTask)?
    private var isTurnScheduled = false
    private var failure: String?

    init(_ id: MemberID, of all: [Peer], load: ReplicationTrial, on eventLoop: any EventLoop) {
        let members = SnapshotMetadata(confState: ConfState(members: all.map(\.id)))
        raft = Raft(
            Raft.Configuration(id: id, electionTicks: 10, seed: id.rawValue),
            restored: Raft.RestoredState(snapshot: members))
        (self.load, self.eventLoop) = (load, eventLoop)
    }

    /// Succeeds when it listens. `stop` must follow in any case.
    func start(in folder: String, among all: [Peer]) throws -> EventLoopFuture<Void> {
        let (id, loop, bound) = (raft.id, eventLoop, NIOLoopBound(self, eventLoop: eventLoop))
        let urls = all.filter { $0.id == id }.flatMap(\.urls)
        let log = LogWriter(
            wal: try WAL.create(
                in: folder, storage: PosixStorage(),
                metadata: WALMetadata(memberID: id, clusterID: Self.cluster)),
            reportsUnsyncedBatches: false,
            onDurable: { sequence in loop.execute { bound.value.persisted(through: sequence) } },
            onFailure: { error in loop.execute { bound.value.failure = "\(error)" } })
        let peers = PeerTransport(
            TransportConfiguration(member: id, cluster: Self.cluster, peerURLs: urls),
            eventLoop: loop, delegate: self,
            logger: Logger(label: "") { _ in SwiftLogNoOpLogHandler() })
        let ticker = loop.scheduleRepeatedTask(initialDelay: .zero, delay: .milliseconds(100)) {
            _ in
            bound.value.raft.tick()
            bound.value.needsTurn()
        }
        parts = (log, peers, ticker)
        peers.update(peers: all)
        return EventLoopFuture.andAllSucceed(urls.map(peers.listen), on: loop)
    }

    /// Returns the log, whose own stop blocks.
    func stop() -> EventLoopFuture<LogWriter<PosixStorage>?> {
        guard let (log, peers, ticker) = parts.take() else {
            return eventLoop.makeSucceededFuture(nil)
        }
        ticker.cancel()
        return peers.stop().map { log }
    }

    var status: Status {
        Status(
            isLeader: raft.role == .leader, committedCount: raft.appliedIndex,
            cpu: MonotonicClock.threadCPU(), failure: failure)
    }

    private func persisted(through sequence: UInt64) {
        raft.persisted(through: sequence)
        needsTurn()
    }

    private func needsTurn() {
        guard !exchange(&isTurnScheduled, with: true) else { return }
        eventLoop.assumeIsolated().execute { [self] in turn() }
    }

    private func turn() {
        isTurnScheduled = false
        guard let (log, peers, _) = parts else { return }
        while let ready = raft.takeReady() {
            if let batch = ready.persist {
                log.submit(
                    LogBatch(
                        sequence: batch.sequence, hardState: batch.hardState,
                        entries: batch.entries, needsSync: batch.needsSync))
            }
            peers.send(ready.messages)
            guard let last = ready.committed.last else { continue }
            raft.applied(through: last.index)
            if raft.role == .leader { propose() }
        }
        // A leader keeps what a follower lacks, so none needs a snapshot.
        let matches = raft.role == .leader ? raft.memberStatuses.map(\.match) : []
        let needed = min(raft.appliedIndex, matches.min() ?? .max)
        if needed > Self.keptCount { raft.compact(through: needed - Self.keptCount) }
    }

    /// Each entry gets memory of its own, as that of a client would.
    private func propose() {
        let count = load.inFlightCount - Int(raft.lastIndex - raft.appliedIndex)
        guard count > 0 else { return }
        let entries = (0..<count).map {
            Entry(data: [UInt8](repeating: UInt8(truncatingIfNeeded: $0), count: load.entryBytes))
        }
        do { try raft.propose(entries) } catch { failure = "\(error)" }
    }
}

extension Replica: PeerTransportDelegate {
    func received(_ messages: [Message], from peer: MemberID) {
        for message in messages { raft.step(message) }
        needsTurn()
    }

    func unreachable(_ peer: MemberID) { raft.unreachable(peer) }
    func snapshotFinished(_ peer: MemberID, succeeded: Bool) {}
    func removedFromCluster() {}
    func learnt(_ features: PeerFeatures, version: SemanticVersion?, of peer: MemberID) {}
    func standing(of member: MemberID) -> PeerStanding { .member }
    var members: [Member] { [] }
    var clusterVersion: SemanticVersion? { nil }
}
