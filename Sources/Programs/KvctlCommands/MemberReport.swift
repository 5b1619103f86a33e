internal import Foundation
internal import KVClient

/// The current state of one member, as the member reports it.
struct MemberReport: Encodable, Sendable {
    enum State: String, Encodable { case leader, follower, unhealthy, unreachable, unstarted }

    let id: String
    let name: String
    var state = State.unreachable
    var url: String?
    var term: UInt64?
    var raftIndex: UInt64?
    var storeIndex: UInt64?
    /// Each problem is written in full sentences.
    var problems: [String] = []

    init(_ member: Member, _ client: KVClient) async {
        (id, name, url) = (member.id, member.name, member.clientURLs.first)
        guard !member.name.isEmpty else {
            state = .unstarted
            problems = [
                "Member \(id) has been added and has not started. Start it, or remove it with "
                    + "kvctl member remove \(id)"
            ]
            return
        }
        var reasons: [String] = []
        for endpoint in member.clientURLs {
            do throws(TransportError) {
                let health = try await client.ask(endpoint, "/health")
                url = endpoint
                await ask(endpoint, client, isHealthy: health.status == 200)
                return
            } catch {
                reasons.append("\(endpoint): \(error)")
            }
        }
        problems = ["\(name) cannot be reached: \(reasons.joined(separator: "; "))"]
    }

    private mutating func ask(_ endpoint: String, _ client: KVClient, isHealthy: Bool) async {
        if let status = try? await client.status(of: endpoint) {
            (term, raftIndex, storeIndex) = (status.term, status.raftIndex, status.storeIndex)
            state = status.leader == id ? .leader : .follower
            problems = status.problems.map { problem in
                let help = problem.help.prefix(1).uppercased() + problem.help.dropFirst()
                return "\(name): \(problem.problem), since \(problem.since). \(help)"
            }
        } else {
            await askEtcd(endpoint, client)
        }
        guard !isHealthy else { return }
        state = .unhealthy
        if problems.isEmpty { problems = ["\(name) answers, but knows no leader."] }
    }

    private mutating func askEtcd(_ endpoint: String, _ client: KVClient) async {
        struct Statistics: Decodable { var state: String }
        if let answer = try? await client.ask(endpoint, "/v2/stats/self"),
            let own = try? JSONDecoder().decode(Statistics.self, from: Data(answer.body))
        {
            state = own.state == "StateLeader" ? .leader : .follower
        }
        guard let answer = try? await client.ask(endpoint, "/v2/keys/") else { return }
        term = answer.headers["X-Raft-Term"].flatMap { UInt64($0) }
        raftIndex = answer.headers["X-Raft-Index"].flatMap { UInt64($0) }
        storeIndex = answer.headers["X-Etcd-Index"].flatMap { UInt64($0) }
    }
}
