package import Foundation
import ProcessSupport
import Synchronization
import TestSupport

/// Clients that write each key once and record the acknowledged writes, which a crash must not
/// lose.
///
/// Writer `w` of round `r` puts `/crash/r/w-0`, `/crash/r/w-1`, … with the value `v-r-w-n`, each on
/// its own connection, until its server fails it.
package final class AcknowledgedWrites: Sendable {
    package struct Write: Hashable, Sendable {
        package var round: Int
        package var writer: Int
        package var number: Int

        package var key: String { "/crash/\(round)/\(writer)-\(number)" }
        package var value: String { "v-\(round)-\(writer)-\(number)" }
    }

    private let acknowledged = Mutex<Set<Write>>([])
    private let isStopped = Atomic(false)

    package init() {}

    package var count: Int { acknowledged.withLock { $0.count } }

    package func of(round: Int) -> Set<Write> {
        acknowledged.withLock { $0.filter { $0.round == round } }
    }

    /// Starts a writer for each of `ports`. The group is left when all of them have failed.
    package func start(round: Int, ports: [Int], firstWriter: Int = 0) -> DispatchGroup {
        let group = DispatchGroup()
        for (writer, port) in zip(firstWriter..., ports) {
            group.enter()
            Thread.detachNewThread {
                self.write(round: round, writer: writer, port: port)
                group.leave()
            }
        }
        return group
    }

    /// As `start`, but returns when the round has `count` writes to lose, however slow the disk is.
    package func start(round: Int, ports: [Int], awaiting count: Int) throws -> DispatchGroup {
        let goal = self.count + count
        var (writers, next) = (DispatchGroup(), 0)
        try waitUntil("writes in round \(round)") {
            // An election can end all writers.
            if writers.wait(timeout: .now()) == .success {
                writers = start(round: round, ports: ports, firstWriter: next)
                next += ports.count
            }
            return self.count >= goal
        }
        return writers
    }

    /// Makes running writers end after their next answer.
    package func stop() { isStopped.store(true, ordering: .relaxed) }
    package func resume() { isStopped.store(false, ordering: .relaxed) }

    private func write(round: Int, writer: Int, port: Int) {
        guard let client = try? HTTPConnection(port: port, timeout: .seconds(3)) else { return }
        for number in 0... {
            guard !isStopped.load(ordering: .relaxed) else { return }
            let write = Write(round: round, writer: writer, number: number)
            let answer = try? client.request(
                "PUT", "/v2/keys\(write.key)", form: "value=\(write.value)")
            guard let answer, answer.status == 201 else { return }
            acknowledged.withLock { _ = $0.insert(write) }
        }
    }

    /// The acknowledged writes of `round` that are missing on `port`, or have another value there.
    package func missing(round: Int, port: Int) throws -> [Write] {
        let client = try HTTPConnection(port: port)
        let answer = try client.request("GET", "/v2/keys/crash/\(round)?quorum=true")
        let nodes = answer.node["nodes"] as? [[String: Any]] ?? []
        var values: [String: String] = [:]
        for node in nodes {
            guard let key = node["key"] as? String, let value = node["value"] as? String else {
                continue
            }
            values[key] = value
        }
        return of(round: round).filter { values[$0.key] != $0.value }
    }
}
