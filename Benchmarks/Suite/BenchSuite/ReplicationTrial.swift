import Addresses
import Glibc
import LoadGenerator
import NIOCore
import NIOPosix
import PeerTransport
import RaftModel
import Storage
import StorageIO
import TestSupport

/// Replication alone, among three `Replica`s in this process: `Scripts/bench replication`.
struct ReplicationTrial: Sendable {
    var entryBytes = 16
    var inFlightCount = 4096
    var load: Duration

    struct Row: Codable, Sendable, Equatable {
        var entryBytes: Int
        var inFlightCount: Int
        var entriesPerSecond: Double
        /// The CPU time of a member's threads for one entry.
        var leaderMicroseconds: Double
        var followerMicroseconds: Double
    }

    private struct Sample {
        let time = MonotonicClock.now()
        let members: [Replica.Status]
        /// That of the logs' threads, which have the same work on each member.
        let logCPU = ProcessUsage([getpid()]).cpuByThread.filter { $0.key.hasPrefix("kvd-wal") }
            .values.reduce(0, +)
    }

    private static let memberCount = 3
    private static let electionPatience: Duration = .seconds(30)

    func run() throws(BenchError) -> Row {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: Self.memberCount)
        var replicas: [NIOLoopBound<Replica>] = []
        let folders = try BenchError.settingUp {
            try (0..<Self.memberCount).map { _ in try TemporaryDirectory() }
        }
        defer {
            for replica in replicas {
                (try? replica.eventLoop.flatSubmit { replica.value.stop() }.wait())?.stop()
            }
            try? group.syncShutdownGracefully()
            withExtendedLifetime(folders) {}
        }
        try BenchError.settingUp { try start(&replicas, on: group, in: folders) }
        try awaitCommits(replicas)
        let before = try sample(replicas)
        usleep(UInt32(clamping: load.nanosecondsClamped / 1000))
        return try row(from: before, to: sample(replicas))
    }

    private func start(
        _ replicas: inout [NIOLoopBound<Replica>], on group: MultiThreadedEventLoopGroup,
        in folders: [TemporaryDirectory]
    ) throws {
        let peers = try FreePorts.take(Self.memberCount).enumerated().map { number, port in
            Peer(
                id: MemberID(UInt64(number + 1)),
                urls: [try EndpointURL("http://127.0.0.1:\(port)")])
        }
        for (peer, folder) in zip(peers, folders) {
            let loop = group.next()
            let replica = try loop.submit {
                NIOLoopBound(Replica(peer.id, of: peers, load: self, on: loop), eventLoop: loop)
            }.wait()
            replicas.append(replica)
            try loop.submit { try replica.value.start(in: folder.path, among: peers) }.wait().wait()
        }
    }

    private func awaitCommits(_ replicas: [NIOLoopBound<Replica>]) throws(BenchError) {
        let deadline = MonotonicClock.now() + Self.electionPatience.nanosecondsClamped
        while try sample(replicas).members.contains(where: { $0.committedCount < inFlightCount }) {
            guard MonotonicClock.now() < deadline else { throw Self.error("nothing is committed") }
            usleep(20_000)
        }
    }

    private func sample(_ replicas: [NIOLoopBound<Replica>]) throws(BenchError) -> Sample {
        let members = try BenchError.settingUp {
            try replicas.map { replica in
                try replica.eventLoop.submit { replica.value.status }.wait()
            }
        }
        if let failure = members.compactMap(\.failure).first { throw Self.error(failure) }
        return Sample(members: members)
    }

    private func row(from before: Sample, to after: Sample) throws(BenchError) -> Row {
        guard let leader = after.members.firstIndex(where: \.isLeader),
            before.members[leader].isLeader
        else { throw Self.error("the leader has changed") }
        func count(_ member: Int) -> Double {
            Double(after.members[member].committedCount - before.members[member].committedCount)
        }
        func microseconds(_ member: Int) -> Double {
            let log = Double(after.logCPU - before.logCPU) / Double(Self.memberCount)
            let own = Double(after.members[member].cpu - before.members[member].cpu)
            return (own + log) / 1000 / max(1, count(member))
        }
        return Row(
            entryBytes: entryBytes, inFlightCount: inFlightCount,
            entriesPerSecond: count(leader) / (Double(after.time - before.time) / 1e9),
            leaderMicroseconds: microseconds(leader),
            followerMicroseconds: microseconds((leader + 1) % Self.memberCount))
    }

    private static func error(_ reason: String) -> BenchError {
        BenchError(
            .program("the replication", reason: reason),
            advice: "Check the free space of TMPDIR, and run it again on a quiet machine.")
    }

    static func table(_ rows: [Row]) -> String {
        let header = [
            "entry", "in flight", "entries a second", "CPU of the leader", "of a follower",
        ]
        let cells = rows.map { row -> [String] in
            [
                "\(row.entryBytes) B", "\(row.inFlightCount)", decimals(row.entriesPerSecond, 0),
                decimals(row.leaderMicroseconds, 2) + " µs",
                decimals(row.followerMicroseconds, 2) + " µs",
            ]
        }
        return Markdown.table(header, cells)
    }
}
