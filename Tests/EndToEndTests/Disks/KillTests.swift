import Faults
import Foundation
import Platform
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// Members are killed with `kill -9` under load, again and again. No acknowledged write may be
/// lost.
///
/// The time before each kill is random, with a fixed seed.
@Suite(.serialized) struct KillTests {
    private var random = SplitMix64(seed: 20_261_123)

    /// `Scripts/chaos --single-kills` does so for longer.
    @Test func oneMemberEightyTimes() throws {
        let report = try SingleKills.run(count: 80, seed: 20_261_123)
        #expect(report.acknowledged >= 400, "the load was real")
    }

    @Test(.long, .mountsDisks, arguments: [SmallDisk.Kind.ext4, .xfs, .btrfs])
    func oneMemberOnEachFileSystem(_ kind: SmallDisk.Kind) throws {
        let disk = try #require(SmallDisk.mount(kind, in: try TemporaryDirectory()))
        defer { disk.unmount() }
        let report = try SingleKills.run(count: campaign(of: 40).count, seed: 1, volume: disk.path)
        #expect(report.acknowledged >= 5 * report.kills, "the load was real")
    }

    @Test mutating func randomMembersOfThreeTwentyTimes() throws {
        let cluster = try KvdCluster(size: 3).started()
        let writes = AcknowledgedWrites()
        for round in 0..<20 {
            let writers = try startLoad(writes, round: round, cluster: cluster)
            pause(milliseconds: 20...200)
            let victim = Int(random.next() % 3)
            cluster.killNine(victim)
            pause(milliseconds: 0...300)
            try cluster.startAndWait(victim)
            stop(writers, writes, cluster)
            try check(writes, round: round, cluster: cluster, on: round % 3)
        }
        for round in 0..<20 { try check(writes, round: round, cluster: cluster, on: 0) }
    }

    @Test mutating func allThreeAtOnceTenTimes() throws {
        let cluster = try KvdCluster(size: 3)
        let writes = AcknowledgedWrites()
        try cluster.startAll()
        for round in 0..<10 {
            try cluster.waitReady()
            let writers = try startLoad(writes, round: round, cluster: cluster)
            pause(milliseconds: 50...300)
            for n in 0..<3 { cluster.killNine(n) }
            writers.wait()
            try cluster.started()
            for n in 0..<3 { try check(writes, round: round, cluster: cluster, on: n) }
        }
    }

    private func startLoad(
        _ writes: AcknowledgedWrites, round: Int, cluster: KvdCluster
    ) throws -> DispatchGroup {
        let ports = (0..<6).map { cluster.clientPorts[$0 % 3] }
        return try writes.start(round: round, ports: ports, awaiting: 50)
    }

    private func check(
        _ writes: AcknowledgedWrites, round: Int, cluster: KvdCluster, on member: Int
    ) throws {
        let missing = try writes.missing(round: round, port: cluster.clientPorts[member])
        #expect(
            missing.isEmpty, "round \(round): \(missing.count) lost, such as \(missing.prefix(3))")
    }

    /// Ends the writers whose members were not killed.
    private func stop(
        _ writers: DispatchGroup, _ writes: AcknowledgedWrites, _ cluster: KvdCluster
    ) {
        writes.stop()
        writers.wait()
        writes.resume()
    }

    private mutating func pause(milliseconds: ClosedRange<UInt64>) {
        let span = milliseconds.upperBound - milliseconds.lowerBound + 1
        usleep(UInt32(milliseconds.lowerBound + random.next() % span) * 1000)
    }
}
