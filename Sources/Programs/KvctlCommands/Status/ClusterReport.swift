internal import KVClient

/// The state of all members, and what follows from it for clients.
struct ClusterReport {
    private(set) var members: [MemberReport]
    let hasQuorum: Bool
    private let disagreement: MemberReport.Problem?

    /// The kinds of problems, the gravest first. Unknown kinds stand where `nil` does.
    private static let kindsByWeight: [Substring?] = [
        Disagreement.splitKind[...], Disagreement.divergenceKind[...], "former-cluster", "history",
        "alarm-corrupt", "repair", "state-void", "damage", "disk-full", "memory-full",
        "alarm-nospace",
        "disk-stalled", "down", "memory-too-small",
        "no-leader", "memory", "snapshot", "unreachable", "little-space", "little-memory", nil,
        "catching-up", "not-started", "slow-disk", "lag", "connections", "clock", "learner",
    ]

    init(_ client: KVClient, isV3: Bool) async throws {
        let listed = try await MemberAccess(client, isV3: isV3).members
        async let found = Disagreement.find(
            among: client.endpoints + listed.flatMap(\.clientURLs), client)
        members = await withTaskGroup(of: MemberReport.self) { group in
            for member in listed { group.addTask { await MemberReport(member, client) } }
            return await group.reduce(into: [MemberReport]()) { $0.append($1) }
        }.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
        var hasQuorum = members.contains(where: \.hasQuorum)
        // Behind a proxy or a tunnel, the advertised URLs lead nowhere.
        if !members.contains(where: \.answers) {
            for endpoint in client.endpoints where !hasQuorum {
                hasQuorum = await MemberReport.hasQuorum(endpoint, client) ?? true
            }
        }
        (self.hasQuorum, disagreement) = (hasQuorum, await found)
        // The output in JSON has only members.
        if let disagreement {
            for member in members.indices { members[member].problems.append(disagreement) }
        }
        guard !hasQuorum else { return }
        for member in members.indices {
            for problem in members[member].problems.indices {
                members[member].problems[problem].adviceWithQuorum = ""
            }
        }
    }

    /// What to do about a lost quorum; nil if there is a quorum.
    var wayOut: String? {
        guard !hasQuorum, disagreement == nil else { return nil }
        let answering = started.filter(\.answers)
        guard answering.count <= started.count / 2 else {
            return "A majority is running, but has no leader. If that persists, check that the "
                + "members can reach each other's peer URLs, and start those that were added."
        }
        let newest = answering.max { $0.raftIndex ?? 0 < $1.raftIndex ?? 0 }?.name
        return "Members cannot be removed without a quorum. Start the missing ones. If they are "
            + "permanently lost, stop \(newest ?? "the one with the longest log") and run kvctl "
            + "recover on its data dir: see \"Lost quorum\" in the manual."
    }

    /// A sentence if a member refuses the cluster's first v3 write. It is no problem of a cluster
    /// that serves only v2.
    var v3Refusal: String? {
        guard hasQuorum else { return nil }
        return members.compactMap(\.v3Refusal).first.map { "v3 writes are refused: \($0)" }
    }

    /// The next step of a move from etcd 3. It advises one only after comparisons that agreed.
    var migrationAdvice: String? {
        let kvds = members.filter { $0.sharedLog?.etcd != nil }
        let etcds = members.filter { $0.sharedLog == nil }
        guard !kvds.isEmpty, etcds.count < 2, members.allSatisfy(\.answers) else { return nil }
        let step =
            etcds.first.map { "replace \($0.name), the last etcd" } ?? "run kvctl cluster adopt"
        return kvds.allSatisfy { $0.sharedLog?.hasAgreed == true }
            ? "All comparisons agree, so you can \(step)."
            : "Wait until all comparisons agree before you \(step)."
    }

    /// The gravest problem first. A problem that several members report is listed once.
    var problems: [MemberReport.Problem] {
        let down = members.filter { $0.state == .unreachable }
        let followUps = Set(down.flatMap { ["unreachable \($0.id)", "lag \($0.id)"] })
        var listed: Set<String> = []
        // The members that run know whether an unstarted one counts for the quorum.
        let all = (members.filter(\.answers) + members.filter { !$0.answers }).flatMap(\.problems)
        return all.filter { problem in
            let isCommon =
                ["not-started", "quota-soon"].contains(problem.kind)
                || problem.kind.hasPrefix("alarm-") || problem == disagreement
            return !followUps.contains(problem.name)
                && (!isCommon || listed.insert(problem.name).inserted)
        }.sorted { Self.rank($0) < Self.rank($1) }
    }

    private static func rank(_ problem: MemberReport.Problem) -> Int {
        kindsByWeight.firstIndex(of: problem.kind) ?? kindsByWeight.firstIndex(of: nil) ?? 0
    }

    private var started: [MemberReport] { members.filter { $0.state != .unstarted } }

    /// One line that says what clients can do.
    var verdict: String {
        if let disagreement {
            return disagreement.name == Disagreement.splitKind
                ? "These are not one cluster: what clients see depends on the endpoint."
                : "The members have different data: what clients see depends on the endpoint."
        }
        let (answering, problems) = (started.count(where: \.answers), problems)
        let count =
            "\(answering) of \(started.count) members \(answering == 1 ? "answers" : "answer")"
        guard hasQuorum else { return "No quorum: writes fail. \(count)." }
        let kinds = Set(problems.map(\.kind))
        if kinds.contains("former-cluster") {
            return "Members of two clusters run: writes can fail or diverge."
        }
        if kinds.contains("alarm-corrupt") { return "An alarm is raised: v3 serves no keys." }
        if kinds.contains("memory-full") || kinds.contains("memory") {
            return "Memory is full: new keys are refused."
        }
        if kinds.contains("alarm-nospace") { return "The quota is used up: v3 refuses puts." }
        let refusing = members.filter {
            $0.problems.contains { ["disk-full", "disk-stalled"].contains($0.name) }
        }
        if !refusing.isEmpty {
            let names = refusing.map(\.name).joined(separator: ", ")
            return "A disk is full or stalls: writes fail on \(names)."
        }
        let works = v3Refusal == nil ? "Writes work" : "v2 accepts writes and v3 does not"
        if answering < started.count {
            let isLast = answering == started.count / 2 + 1
            return "\(works), \(v3Refusal == nil ? "but" : "and") only \(count)."
                + (isLast ? " One more failure stops them." : "")
        }
        guard !problems.isEmpty else { return "All is well." }
        return "\(works). \(problems.count) \(problems.count == 1 ? "problem" : "problems"):"
    }
}

extension KVClient.Status.SharedLog {
    var hasAgreed: Bool { check == "equal" && differing.isEmpty }
}
