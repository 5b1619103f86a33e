import Foundation
import Platform
import ProcessSupport
import StorageIO
import TestSupport

/// Kills a single member under load with `kill -9`, again and again. All acknowledged writes must
/// be there after each start, and at the end.
package enum SingleKills {
    package struct Report: Sendable {
        package var kills = 0
        package var acknowledged = 0

        package var summary: String {
            "\(kills) times kill -9: \(acknowledged) acknowledged writes, none lost"
        }
    }

    /// - Parameter volume: the folder for the data dir; nil for a temporary one.
    package static func run(count: Int, seed: UInt64, volume: String? = nil) throws -> Report {
        var random = SplitMix64(seed: seed, purpose: Chaos.Purpose.kills)
        // The member takes snapshots most of the time.
        let cluster = try KvdCluster(
            size: 1,
            extra: [
                "--heartbeat-interval", "20", "--election-timeout", "200", "--snapshot-count",
                "200", "--max-snapshots", "2",
            ])
        if let volume { cluster.setups[0].dataDirectory = "\(volume)/m1.etcd" }
        let writes = AcknowledgedWrites()
        let port = cluster.clientPorts[0]
        try cluster.start(0)
        for round in 0..<count {
            try cluster.waitReady()
            if round > 0 { try check(writes, round: round - 1, port: port) }
            let writers = try writes.start(
                round: round, ports: Array(repeating: port, count: 4), awaiting: 5)
            // A random time until the kill, not a wait for a condition.
            MachineClock.sleep(nanoseconds: random.between(5, 120) * Chaos.millisecond)
            if random.coin() {
                cluster.killNine(0)
                writers.wait()
                try cluster.start(0)
            } else {
                // Starts the next process while the last one still runs, as a script that does not
                // wait.
                let pause = random.between(0, 60) * Chaos.millisecond
                try cluster.startNext(0) { MachineClock.sleep(nanoseconds: pause) }
                writers.wait()
            }
        }
        try cluster.waitReady()
        for round in 0..<count { try check(writes, round: round, port: port) }
        return Report(kills: count, acknowledged: writes.count)
    }

    private static func check(_ writes: AcknowledgedWrites, round: Int, port: Int) throws {
        let missing = try writes.missing(round: round, port: port)
        guard missing.isEmpty else {
            throw ChaosError(
                "after kill \(round): \(missing.count) acknowledged writes are lost, such as "
                    + "\(missing.prefix(3))")
        }
    }
}
