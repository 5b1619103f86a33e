import Cluster
import Logging
import RaftModel
import Synchronization
import Testing

@testable import MemberEngine

@Suite struct SnapshotDebtTests {
    /// The snapshot saves one byte for every two that the clients would write.
    @Test(arguments: [0, 70, 100])
    func theLogStaysWithinTheStateAndTheSlack(growthPercent: Int) {
        let configuration = EngineConfiguration(
            member: MemberID(1), cluster: ClusterID(1),
            attributes: .init(name: "m", clientURLs: []),
            electionTicks: 10, heartbeatInterval: .milliseconds(100), seed: 1)
        var snapshots = Snapshots(configuration, index: 0, stateBytes: 0)
        let step = 1 << 20
        var (applied, keyBytes, savedCount, heldCount) = (UInt64(0), 1 << 30, 0, 0)
        var saving: (index: UInt64, bytes: Int, done: Int)?
        for _ in 0..<50_000 {
            if snapshots.holdsWrites {
                heldCount += 1
            } else {
                snapshots.applied(entryBytes: step)
                (applied, keyBytes) = (applied + 1, keyBytes + step * growthPercent / 100)
            }
            if snapshots.begin(applied: applied, keyBytes: keyBytes, now: 0) {
                saving = (applied, keyBytes, 0)
            }
            let excess = Int(applied - snapshots.index) * step - keyBytes
            guard excess <= configuration.snapshotSlackBytes else {
                Issue.record("the log exceeds the state by \(excess) bytes")
                return
            }
            guard let (index, bytes, done) = saving else { continue }
            saving?.done += step / 2
            snapshots.progress = Double(done) / Double(bytes)
            guard done >= bytes, snapshots.saved(index: index, stateBytes: bytes) else { continue }
            (saving, savedCount) = (nil, savedCount + 1)
        }
        #expect(savedCount >= 2 && heldCount > 0)
    }

    @Test func writesWaitForASnapshotThatIsBehindAndGoOnAfterIt() throws {
        let (cluster, leader) = try EngineCluster.started(size: 1) { $0.snapshotSlackBytes = 1000 }
        cluster.keepsSnapshots = false
        try #require(cluster[leader].wantSnapshot())
        cluster.settle()
        let index = try #require(cluster.members[leader].unsavedIndex)
        var held: Ticket?
        for _ in 0..<50 where held == nil {
            let ticket = cluster.put("/k", "v", on: leader)
            cluster.settle()
            if cluster.answer(ticket, on: leader) == nil { held = ticket }
        }
        let ticket = try #require(held)
        #expect(cluster[leader].appliedIndex > index && cluster[leader].waitsForSnapshot)
        // A snapshot that fails must not stop the writes either.
        cluster[leader].snapshotFailed(index: index)
        cluster.settle()
        #expect(cluster.answer(ticket, on: leader)?.isApplied == true)
    }

    @Test func theWaitForEachSnapshotIsCountedAndLoggedOnce() throws {
        let lines = Lines()
        let (cluster, leader) = try EngineCluster.started(size: 1) {
            $0.snapshotSlackBytes = 1000
            $0.serverLog = Logger(label: "test") { _ in Lines.Handler(lines: lines) }
        }
        cluster.keepsSnapshots = false
        for round in 1...2 {
            try #require(cluster[leader].wantSnapshot())
            cluster.settle()
            let index = try #require(cluster.members[leader].unsavedIndex)
            for _ in 0..<200 where !cluster[leader].waitsForSnapshot {
                _ = cluster.put("/k", "v", on: leader)
                cluster.settle()
            }
            // No write waits yet, so this time does not count.
            cluster.tick()
            #expect(cluster[leader].snapshotWaits.snapshotCount == UInt64(round - 1))
            _ = cluster.put("/k", "v", on: leader)
            cluster.settle()
            for _ in 0..<3 { cluster.tick() }
            cluster[leader].snapshotSaved(index: index, stateBytes: 0)
            cluster.settle()
            cluster.tick()
            #expect(cluster[leader].snapshotWaits.snapshotCount == UInt64(round))
            #expect(cluster[leader].snapshotWaits.nanoseconds == Int64(round) * 300_000_000)
            #expect(lines.count(startingWith: "writes are slowed down") == round)
            let end = "writes no longer wait for a snapshot; they waited 300 ms"
            #expect(lines.count(startingWith: end) == round)
        }
    }

    @Test func aGrowingStateIsSavedAtTwiceItsLastSize() {
        var policy = SnapshotPolicy()
        policy.saved(stateBytes: 100 << 20, keyBytes: 100 << 20)
        policy.keyBytes = 299 << 20
        policy.applied(entryBytes: 199 << 20)
        #expect(!policy.isDue)
        policy.applied(entryBytes: 1 << 20)
        #expect(policy.isDue)
    }
}

private final class Lines: Sendable {
    struct Handler: LogHandler {
        let lines: Lines
        var metadata: Logger.Metadata = [:]
        var logLevel = Logger.Level.notice

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) { lines.all.withLock { $0.append("\(event.message)") } }
    }

    private let all = Mutex<[String]>([])

    func count(startingWith start: String) -> Int {
        all.withLock { $0.count { $0.utf8.starts(with: start.utf8) } }
    }
}
