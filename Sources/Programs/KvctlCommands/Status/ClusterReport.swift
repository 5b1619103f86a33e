internal import KVClient

/// The state of all members, and what follows from it for clients.
struct ClusterReport {
    let members: [MemberReport]
    let hasQuorum: Bool

    /// The kinds of problems, the gravest first. Unknown kinds stand where `nil` does.
    private static let kindsByWeight: [Substring?] = [
        "alarm-corrupt", "state-void", "damage", "disk-full", "memory-full", "alarm-nospace",
        "disk-stalled", "down",
        "no-leader", "memory", "snapshot", "unreachable", "little-space", "little-memory", nil,
        "catching-up", "not-started", "slow-disk", "lag", "connections", "clock", "learner",
    ]

    init(_ client: KVClient, isV3: Bool) async throws {
        let listed = try await MemberAccess(client, isV3: isV3).members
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
        self.hasQuorum = hasQuorum
    }

    /// The gravest problem first. A problem that several members report is listed once.
    var problems: [MemberReport.Problem] {
        let down = members.filter { $0.state == .unreachable }
        let followUps = Set(down.flatMap { ["unreachable \($0.id)", "lag \($0.id)"] })
        var listed: Set<String> = []
        // The members that run know whether an unstarted one counts for the quorum.
        let all = (members.filter(\.answers) + members.filter { !$0.answers }).flatMap(\.problems)
        return all.filter { problem in
            let isCommon = problem.kind == "not-started" || problem.kind.hasPrefix("alarm-")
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
        let (answering, problems) = (started.count(where: \.answers), problems)
        let count =
            "\(answering) of \(started.count) members \(answering == 1 ? "answers" : "answer")"
        guard hasQuorum else { return "No quorum: writes fail. \(count)." }
        let kinds = Set(problems.map(\.kind))
        if kinds.contains("alarm-corrupt") { return "An alarm is raised: v3 serves no keys." }
        if kinds.contains("memory-full") { return "Memory is full: new keys are refused." }
        if kinds.contains("alarm-nospace") { return "The quota is used up: v3 refuses puts." }
        let refusing = members.filter {
            $0.problems.contains { ["disk-full", "disk-stalled"].contains($0.name) }
        }
        if !refusing.isEmpty {
            let names = refusing.map(\.name).joined(separator: ", ")
            return "A disk is full or stalls: writes fail on \(names)."
        }
        if answering < started.count {
            let isLast = answering == started.count / 2 + 1
            return "Writes work, but only \(count)."
                + (isLast ? " One more failure stops them." : "")
        }
        guard !problems.isEmpty else { return "All is well." }
        return "Writes work. \(problems.count) \(problems.count == 1 ? "problem" : "problems"):"
    }
}
