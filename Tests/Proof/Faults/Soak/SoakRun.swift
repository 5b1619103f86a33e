import Foundation
import ProcessSupport
import TestSupport

/// A run from start to report, on one thread.
package final class SoakRun {
    package struct Options: Sendable {
        package var members = 1
        package var duration = Duration.seconds(3600)
        package var sampleEvery = Duration.seconds(3)
        package var restartEvery = Duration.seconds(45)
        package var seed: UInt64 = 1

        package init() {}
    }

    private let options: Options
    private let say: (String) -> Void
    private let cluster: KvdCluster
    package private(set) var restartCount = 0
    package private(set) var requestCount = 0
    package private(set) var samples: [[Sample]]

    /// A short event history, which even a short run fills.
    package static let flags = [
        "--history-events", "2000", "--heartbeat-interval", "50", "--election-timeout", "500",
    ]

    package init(_ options: Options, say: @escaping (String) -> Void) throws {
        (self.options, self.say) = (options, say)
        cluster = try KvdCluster(size: options.members, extra: Self.flags)
        samples = Array(repeating: [], count: options.members)
    }

    /// Throws `Soak.Failed` if a member fails.
    package func run() throws -> SoakReport {
        try cluster.started()
        let load = SoakLoad(ports: cluster.clientPorts)
        load.start(clients: 3, watchers: 6, seed: options.seed)
        defer { load.stop() }
        try carryOn()
        load.stop()
        requestCount = load.successCount
        say("\(restartCount) restarts; \(load.summary)")
        for n in cluster.members.indices { try lookAtLog(n) }
        let end = options.duration / .seconds(1)
        return SoakReport(
            leftAlone: samples[unrestarted], restarted: Array(samples[..<unrestarted]),
            secondHalfFrom: end / 2, to: end)
    }

    /// The member that is not restarted in the second half.
    private var unrestarted: Int { cluster.members.count - 1 }

    /// A slow restart delays the following steps but skips none, so the report has all samples.
    private func carryOn() throws {
        let begun = ContinuousClock.now
        var (nextSample, nextRestart) = (Duration.zero, options.restartEvery)
        var lastSaid = 0
        while case let due = min(nextSample, nextRestart), due < options.duration {
            while .now < begun + due { usleep(50_000) }
            if due == nextSample {
                nextSample += options.sampleEvery
                try sample(at: due)
            } else {
                nextRestart += options.restartEvery
                try restart(at: due)
            }
            let minute = Int(due / .seconds(60))
            if minute > lastSaid {
                lastSaid = minute
                sayWhere(minute)
            }
        }
    }

    private func sample(at time: Duration) throws {
        for n in cluster.members.indices {
            guard let process = cluster.members[n], process.isRunning else {
                throw Soak.Failed(description: "member \(n + 1) has ended:\n\(tail(n))")
            }
            let sample = try Sample.take(
                of: process.processID, dataDirectory: cluster.folder.path("m\(n + 1).etcd"),
                seconds: time / .seconds(1))
            if let name = sample.brokenSnapshot {
                throw Soak.Failed(
                    description: "member \(n + 1) cannot read its own snapshot \(name):\n\(tail(n))"
                )
            }
            samples[n].append(sample)
        }
    }

    /// Restarts the members in turn, alternating between SIGTERM and kill -9.
    private func restart(at time: Duration) throws {
        let isFirstQuarter = time < options.duration / 4
        let candidates = isFirstQuarter ? cluster.members.count : cluster.members.count - 1
        guard candidates > 0 else { return }
        let n = restartCount % candidates
        // Each member gets both signals, for any number of members.
        let isKill = (restartCount + restartCount / candidates) % 2 == 1
        cluster.members[n]?.kill(isKill ? SIGKILL : SIGTERM)
        let status = cluster.members[n]?.wait() ?? 0
        let expected = isKill ? -SIGKILL : -SIGTERM
        guard status == expected else {
            throw Soak.Failed(description: "member \(n + 1) ended with \(status):\n\(tail(n))")
        }
        try lookAtLog(n)
        try cluster.start(n)
        try cluster.members[n]?.waitReady()
        restartCount += 1
    }

    private func lookAtLog(_ n: Int) throws {
        let log = cluster.members[n]?.log ?? ""
        for word in ["Fatal error", "Precondition failed", "Assertion failed", " C | "]
        where log.contains(word) {
            throw Soak.Failed(description: "\(word) in the log of member \(n + 1):\n\(tail(n))")
        }
    }

    private func tail(_ n: Int) -> String {
        (cluster.members[n]?.log ?? "").split(separator: "\n").suffix(20).joined(separator: "\n")
    }

    private func sayWhere(_ minute: Int) {
        let figures = samples.compactMap(\.last).map {
            "\(SoakReport.short(Double($0.footprint.residentBytes) / 1_048_576)) MiB, "
                + "\($0.footprint.descriptorCount) fds, \($0.footprint.threadCount) threads, "
                + "\(SoakReport.short($0.diskMegabytes)) MB on disk"
        }
        say("\(minute) min: \(figures.joined(separator: "; "))")
    }
}
