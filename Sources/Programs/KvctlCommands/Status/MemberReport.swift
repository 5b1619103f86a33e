internal import Foundation
internal import KVClient
internal import TextFormats

/// The current state of one member, as the member reports it.
struct MemberReport: Encodable, Sendable {
    enum State: String, Encodable {
        case leader, follower, learner, unhealthy, unreachable, unstarted
    }

    let id: String
    let name: String
    var state = State.unreachable
    var url: String?
    var term: UInt64?
    var raftIndex: UInt64?
    var storeIndex: UInt64?
    var revision: Int64?
    var sizeBytes: Int?
    var quotaBytes: Int?
    var memoryBytes: Int?
    var memoryLimitBytes: Int?
    var cpuSeconds: Double?
    var sharedLog: KVClient.Status.SharedLog?
    /// The reason why the cluster cannot take its first v3 write.
    var v3Refusal: String?
    var problems: [Problem] = []
    /// Whether a majority has just confirmed a read through this member.
    var hasQuorum = false

    /// In JSON it is only its text.
    struct Problem: Encodable, Equatable {
        /// As in `/v2/status`: a kind, which the id of another member may follow.
        var name: String
        /// In full sentences.
        var text: String
        /// The advice at the end of the text, if following it needs a quorum.
        var adviceWithQuorum = ""

        var kind: Substring { name.prefix { $0 != " " } }

        func encode(to encoder: any Encoder) throws {
            try (text + adviceWithQuorum).encode(to: encoder)
        }
    }

    private enum CodingKeys: CodingKey {
        case id, name, state, url, term, raftIndex, storeIndex, problems
        case revision, sizeBytes, quotaBytes, memoryBytes, memoryLimitBytes, v3Refusal
        case cpuSeconds, sharedLog
    }

    init(_ member: Member, _ client: KVClient) async {
        (id, name, url) = (member.id, member.name, member.clientURLs.first)
        guard !member.name.isEmpty else {
            state = .unstarted
            problems = [
                Problem(
                    name: "not-started \(id)",
                    text: "Member \(id) has been added and has not started. Start it",
                    adviceWithQuorum: ", or remove it with kvctl member remove \(id)")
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
                // The health check waits for a quorum, and the status does not.
                if error.kind == .timedOut, (try? await client.status(of: endpoint)) != nil {
                    url = endpoint
                    await ask(endpoint, client, isHealthy: false)
                    return
                }
                if TransportError.suggestsGRPC(error.description) {
                    await askByGRPC(endpoint, client)
                    if answers { return }
                }
                reasons.append("\(endpoint): \(error)")
            }
        }
        let reason = reasons.isEmpty ? "it has no client URL yet" : reasons.joined(separator: "; ")
        problems = [
            Problem(
                name: "down", text: "\(name) cannot be reached: \(reason). Start it",
                adviceWithQuorum: ", or replace it after kvctl member remove \(name)")
        ]
    }

    var answers: Bool { state != .unreachable && state != .unstarted }

    /// Sentences on whether this kvd has the state of the members that it shares the log with.
    var comparison: String? {
        let details = [
            sharedLog?.lastDifference.map { " Its last difference: \($0)." },
            sharedLog?.accessFailure.map {
                " Its comparison is incomplete, because it gets \($0)."
            },
        ]
        return verdict.map { $0 + details.compactMap(\.self).joined() }
    }

    private var verdict: String? {
        guard let sharedLog else { return nil }
        guard let etcd = sharedLog.etcd else {
            return "\(name) has taken over from an etcd, and waits to hear from the other members."
        }
        let start = "\(name) shares the log by the rules of etcd \(etcd)"
        let revision = "revision \(sharedLog.revision)"
        guard sharedLog.differing.isEmpty else {
            let others = sharedLog.differing.joined(separator: ", ")
            return "\(start). Its keys differ from those of \(others) at \(revision)."
        }
        return switch sharedLog.check {
        case "equal": "\(start), and is consistent up to \(revision)."
        case "pending": "\(start), and has not compared its keys yet."
        case "differs": "\(start), and is being repaired."
        default: "\(start). Its last comparison of keys was inconclusive."
        }
    }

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
            knowsLeader = status.knowsLeader
            (term, raftIndex, storeIndex) = (status.term, status.raftIndex, status.storeIndex)
            (memoryBytes, memoryLimitBytes) = (status.memory?.usedBytes, status.memory?.limitBytes)
            (cpuSeconds, sharedLog) = (status.cpuSeconds, status.sharedLog)
            if let v3 = status.v3 {
                (revision, sizeBytes, quotaBytes) = (v3.revision, v3.sizeBytes, v3.quotaBytes)
                v3Refusal = v3.refusal
            } else if let status = try? await client.v3.status(of: endpoint) {
                // A kvd before 0.4 reports these only by the v3 API.
                takeFigures(of: status)
            }
            state = status.leader == id ? .leader : .follower
            if knowsLeader,
                status.problems.contains(where: { $0.name == "learner \(status.member)" })
            {
                state = .learner
            }
            problems = status.problems.map { problem in
                let help = problem.help.prefix(1).uppercased() + problem.help.dropFirst()
                return Problem(
                    name: problem.name,
                    text: "\(name): \(problem.problem), since \(problem.since). \(help)")
            }
        } else {
            // It answers, even if it tells this user nothing.
            state = .follower
            await askEtcd(endpoint, client)
            if let status = try? await client.v3.status(of: endpoint) { take(status) }
            await readMetrics(endpoint, client)
            // An alarm also makes an etcd 3 unhealthy.
            if state == .leader { knowsLeader = true }
        }
        // A leader notices only after an election timeout that its followers are gone.
        if knowsLeader { hasQuorum = await Self.hasQuorum(endpoint, client) ?? true }
        // The health check of a learner fails because a learner refuses the read that it makes.
        guard !isHealthy, state != .learner else { return }
        state = .unhealthy
        if problems.isEmpty {
            problems = [Problem(name: "no-leader", text: "\(name) responds, but has no leader.")]
        }
    }

    private mutating func takeFigures(of status: KVClient.V3.Status) {
        (revision, sizeBytes, quotaBytes) = (status.revision, status.size, status.quota)
    }

    /// For a URL without `/health` and `/metrics`.
    private mutating func askByGRPC(_ endpoint: String, _ client: KVClient) async {
        do {
            let status = try await client.v3.status(of: endpoint)
            (url, hasQuorum) = (endpoint, status.leader != nil)
            state = hasQuorum ? .follower : .unhealthy
            take(status)
        } catch {
            // It answers, even if it tells this user nothing.
            if error.status != nil { (url, state) = (endpoint, .follower) }
        }
    }

    private mutating func take(_ status: KVClient.V3.Status) {
        takeFigures(of: status)
        if status.leader == status.member { state = .leader }
        if status.isLearner, status.leader != nil { state = .learner }
        (term, raftIndex) = (status.raftTerm, status.raftIndex)
        storeIndex = storeIndex ?? UInt64(clamping: status.revision)
        let kinds = ["NOSPACE": "alarm-nospace", "CORRUPT": "alarm-corrupt"]
        problems = status.errors.map { error in
            let kind = kinds.first { error.contains($0.key) }?.value
            return Problem(name: kind ?? "error", text: "\(name): \(error)")
        }
    }

    /// An etcd has some figures only in its metrics, and tells its role there to any user.
    private mutating func readMetrics(_ endpoint: String, _ client: KVClient) async {
        guard let answer = try? await client.ask(endpoint, "/metrics") else { return }
        let number = MetricsText(answer.body).value
        func value(_ name: String) -> Int? {
            number(name).flatMap { $0 > 0 ? Int(exactly: $0.rounded()) : nil }
        }
        if value("etcd_server_is_leader") != nil { state = .leader }
        if value("etcd_server_is_learner") != nil { state = .learner }
        cpuSeconds = number("process_cpu_seconds_total")
        memoryBytes = value("process_resident_memory_bytes")
        quotaBytes = quotaBytes ?? value("etcd_server_quota_backend_bytes")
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
