import Foundation
import Platform
import ProcessSupport
import StorageIO
import Synchronization
import TestSupport

/// Measures how long `kill -9` of the leader of three interrupts writes.
package enum LeaderKills {
    /// etcd's default election timeout.
    package static let electionTimeout = Duration.milliseconds(1000)
    package static let bar = electionTimeout * 2

    /// - Returns: the report.
    package static func run(
        count: Int, seed: UInt64, say: (String) -> Void
    ) throws -> String {
        var random = SplitMix64(seed: seed, purpose: Chaos.Purpose.kills)
        // No proxy, and etcd's default timeouts.
        let cluster = try KvdCluster(size: 3, extra: [])
        try cluster.startAll()
        var gaps = Distribution()
        var settling = Distribution()
        for number in 1...max(1, count) {
            try cluster.waitReady()
            let leader = try leader(of: cluster)
            let survivors = cluster.members.indices.filter { $0 != leader }
            let writers = WriteProbes(ports: survivors.map { cluster.clientPorts[$0] })
            try waitUntil("writes before the kill") { writers.count > 20 }
            MachineClock.sleep(nanoseconds: random.between(0, 400) * Chaos.millisecond)
            // The process is reaped afterwards, which takes time.
            writers.availability.during { cluster.members[leader]?.kill(SIGKILL) }
            cluster.killNine(leader)
            try waitUntil("a new leader", within: Chaos.settlingTime) {
                writers.availability.gap != nil
            }
            guard let gap = writers.availability.gap else { preconditionFailure("waited for it") }
            writers.stop()
            gaps.add(gap)
            if gap > bar { say("kill \(number): \(gap.milliseconds) ms\n\(logs(of: cluster))") }
            if number % 20 == 0 { say("\(number) kills: \(line(gaps))") }
            let restartedAt = ClientLoad.now
            try cluster.startAndWait(leader)
            settling.add(.nanoseconds(Int64(ClientLoad.now - restartedAt)))
        }
        return """
            leader killed \(gaps.count) times: until the next acknowledged write \(line(gaps))
            until the killed one serves again: median \(settling.quantile(0.5).milliseconds) ms, \
            max \(settling.max.milliseconds) ms
            """
    }

    private static func line(_ gaps: Distribution) -> String {
        let share = Double(Int(gaps.share(within: bar) * 10_000)) / 100
        return """
            median \(gaps.quantile(0.5).milliseconds) ms, p99 \(gaps.quantile(0.99).milliseconds) \
            ms, max \(gaps.max.milliseconds) ms, within \(bar.milliseconds) ms: \(share) %
            """
    }

    /// The other members' log lines around the kill.
    private static func logs(of cluster: KvdCluster) -> String {
        cluster.members.compactMap { $0?.log.split(separator: "\n").suffix(20) }
            .map { $0.joined(separator: "\n") }.joined(separator: "\n\n")
    }

    private static func leader(of cluster: KvdCluster) throws -> Int {
        try waitFor("a leader that all know", within: Chaos.settlingTime) { () -> Int? in
            let names = Set(
                cluster.clientPorts.map {
                    try? HTTPConnection(port: $0).request("GET", "/v2/members/leader")
                        .json["name"] as? String
                })
            guard names.count == 1, let name = names.first ?? nil else { return nil }
            return Int(name.dropFirst()).map { $0 - 1 }
        }
    }
}

/// Sends a write to each member every few milliseconds, without waiting for earlier answers.
private final class WriteProbes: Sendable {
    let availability = Availability()
    private let writesCount = Atomic(0)
    private let isStopped = Atomic(false)
    private let group = DispatchGroup()

    private static let interval = 10 * Chaos.millisecond
    private static let look = 2 * Chaos.millisecond
    private static let waitingMax = 400

    init(ports: [Int]) {
        for (number, port) in ports.enumerated() {
            group.enter()
            Thread.detachNewThread { [self] in
                ask(number, port)
                group.leave()
            }
        }
    }

    var count: Int { writesCount.load(ordering: .relaxed) }

    func stop() {
        isStopped.store(true, ordering: .relaxed)
        group.wait()
    }

    private func ask(_ number: Int, _ port: Int) {
        var waiting: [(askedAt: UInt64, connection: HTTPConnection)] = []
        var nextAt: Int64 = 0
        while !isStopped.load(ordering: .relaxed) {
            let now = MachineClock.monotonicNanoseconds
            if now >= nextAt, waiting.count < Self.waitingMax {
                nextAt = now + Self.interval
                let askedAt = ClientLoad.now
                if let connection = try? HTTPConnection(port: port),
                    (try? connection.send("PUT", "/v2/keys/probe/\(number)", form: "value=1"))
                        != nil
                {
                    waiting.append((askedAt, connection))
                }
            }
            MachineClock.sleep(nanoseconds: Self.look)
            waiting.removeAll { one in
                guard !one.connection.isSilent(milliseconds: 0) else { return false }
                take(try? one.connection.response(to: "PUT"), askedAt: one.askedAt)
                return true
            }
        }
    }

    private func take(_ answer: HTTPResponse?, askedAt: UInt64) {
        guard answer?.status == 200 || answer?.status == 201 else { return }
        availability.acknowledged(askedAt: askedAt, answeredAt: ClientLoad.now)
        writesCount.add(1, ordering: .relaxed)
    }
}
