import FoundationEssentials
import Glibc
import TestSupport

/// Asks a cluster for its leader. Blocks, and is only used before a run.
package enum LeaderLookup {
    private struct Member: Decodable {
        var name: String
        var clientURLs: [String]
    }

    /// Returns the leader's endpoint: one of `endpoints` if possible, otherwise the leader's first
    /// client URL.
    ///
    /// Asks all endpoints in turn and repeats that until `patience` has passed, because an election
    /// may be in progress. Throws `.noLeader` with the last reason.
    package static func leader(
        of endpoints: [Endpoint], patience: Duration = .seconds(10)
    ) throws(BenchError) -> Endpoint {
        let deadline = MonotonicClock.now() + patience.nanosecondsClamped
        var reason = "no endpoint answered"
        repeat {
            for endpoint in endpoints {
                do throws(BenchError) {
                    let answer = try endpoint.request("GET", "/v2/members/leader")
                    guard answer.status == 200 else {
                        reason = "status \(answer.status) from \(endpoint.url)"
                        continue
                    }
                    if let leader = try endpointOfLeader(answer.body, among: endpoints) {
                        return leader
                    }
                    reason = "the leader has not published a client URL"
                } catch {
                    reason = error.problem
                }
            }
            usleep(100_000)
        } while MonotonicClock.now() < deadline
        throw BenchError(
            .noLeader(urls: endpoints.map(\.url), reason: reason),
            advice: "Start a majority of the members, or leave --target-leader out.")
    }

    static func endpointOfLeader(
        _ body: [UInt8], among endpoints: [Endpoint]
    ) throws(BenchError) -> Endpoint? {
        guard let member = try? JSONDecoder().decode(Member.self, from: Data(body)) else {
            return nil
        }
        var published: [Endpoint] = []
        for url in member.clientURLs { published.append(try Endpoint(url: url)) }
        return endpoints.first { given in published.contains { $0.address == given.address } }
            ?? published.first
    }
}
