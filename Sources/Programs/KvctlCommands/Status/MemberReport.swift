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
    var problems: [Problem] = []
    /// Whether a majority has just confirmed a read through this member.
    var hasQuorum = false

    /// In JSON it is only its text.
    struct Problem: Encodable, Equatable {
        /// As in `/v2/status`: a kind, which the id of another member may follow.
        var name: String
        /// In full sentences.
        var text: String

        var kind: Substring { name.prefix { $0 != " " } }

        func encode(to encoder: any Encoder) throws { try text.encode(to: encoder) }
    }

    private enum CodingKeys: CodingKey {
        case id, name, state, url, term, raftIndex, storeIndex, problems
    }

    init(_ member: Member, _ client: KVClient) async {
        (id, name, url) = (member.id, member.name, member.clientURLs.first)
        guard !member.name.isEmpty else {
            state = .unstarted
            let text =
                "Member \(id) has been added and has not started. Start it, or remove it with "
                + "kvctl member remove \(id)"
            problems = [Problem(name: "not-started \(id)", text: text)]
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
        let text =
            "\(name) cannot be reached: \(reasons.joined(separator: "; ")). Start it, or replace "
            + "it after kvctl member remove \(name)"
        problems = [Problem(name: "down", text: text)]
    }

    var answers: Bool { state != .unreachable && state != .unstarted }

    /// Returns whether a quorum read succeeds; nil if the member refuses it, or has no v2 API.
    static func hasQuorum(_ endpoint: String, _ client: KVClient) async -> Bool? {
        guard let answer = try? await client.ask(endpoint, "/v2/keys/_kvctl?quorum=true") else {
            return false
        }
        guard answer.status < 500 else { return false }
        return answer.status != 401 && answer.headers["X-Etcd-Index"] != nil ? true : nil
    }

    private mutating func ask(_ endpoint: String, _ client: KVClient, isHealthy: Bool) async {
        var knowsLeader = isHealthy
        if let status = try? await client.status(of: endpoint) {
            knowsLeader =
                !status.leader.isEmpty && !status.problems.contains { $0.name == "no-leader" }
            (term, raftIndex, storeIndex) = (status.term, status.raftIndex, status.storeIndex)
            state = status.leader == id ? .leader : .follower
            problems = status.problems.map { problem in
                let help = problem.help.prefix(1).uppercased() + problem.help.dropFirst()
                return Problem(
                    name: problem.name,
                    text: "\(name): \(problem.problem), since \(problem.since). \(help)")
            }
        } else {
            await askEtcd(endpoint, client)
            // An alarm also makes an etcd 3 unhealthy.
            if state == .leader { knowsLeader = true }
        }
        // A leader notices only after an election timeout that its followers are gone.
        if knowsLeader { hasQuorum = await Self.hasQuorum(endpoint, client) ?? true }
        guard !isHealthy else { return }
        state = .unhealthy
        if problems.isEmpty {
            problems = [Problem(name: "no-leader", text: "\(name) answers, but knows no leader.")]
        }
    }

    private mutating func askByV3(_ endpoint: String, _ client: KVClient) async {
        // It answers, even if it tells this user nothing.
        state = .follower
        guard let status = try? await client.v3.status(of: endpoint) else { return }
        if status.leader == status.member { state = .leader }
        (term, raftIndex, storeIndex) = (
            status.raftTerm, status.raftIndex, UInt64(clamping: status.revision)
        )
        problems = status.errors.map {
            Problem(
                name: $0.contains("NOSPACE") ? "alarm-nospace" : "error", text: "\(name): \($0)")
        }
    }

    private mutating func askEtcd(_ endpoint: String, _ client: KVClient) async {
        struct Statistics: Decodable { var state: String }
        if let answer = try? await client.ask(endpoint, "/v2/stats/self"),
            let own = try? JSONDecoder().decode(Statistics.self, from: Data(answer.body))
        {
            state = own.state == "StateLeader" ? .leader : .follower
        }
        guard let answer = try? await client.ask(endpoint, "/v2/keys/") else { return }
        guard answer.headers["X-Etcd-Cluster-Id"] != nil else {
            return await askByV3(endpoint, client)
        }
        term = answer.headers["X-Raft-Term"].flatMap { UInt64($0) }
        raftIndex = answer.headers["X-Raft-Index"].flatMap { UInt64($0) }
        storeIndex = answer.headers["X-Etcd-Index"].flatMap { UInt64($0) }
    }
}
