import KVClient
import V3Model

/// Finds endpoints and members that cannot be parts of one cluster with one state.
enum Disagreement {
    static let splitKind = "split"
    static let divergenceKind = "diverged"

    /// A member with one of these problems does not have the state of its applied index.
    private static let unsettled = ["state-void", "catching-up", "memory-too-small"]
    private static let advice =
        "Back up both and compare their keys. Stop the wrong member, and replace it with one with "
        + "an empty data dir"

    static func find(among urls: [String], _ client: KVClient) async -> MemberReport.Problem? {
        let first = await Witness.ask(urls, client).filter { $0.cluster ?? $0.member != nil }
        if let problem = split(first, by: { $0.cluster.map { "cluster \($0)" } }) { return problem }
        if let problem = historySplit(first) { return problem }
        if let problem = await missingWrites(among: first, client) { return problem }
        guard leaderSplit(first) != nil || divergence(first) != nil else { return nil }
        // An election or a write between two responses looks the same, but does not last.
        try? await Task.sleep(for: .milliseconds(500))
        var serving: Set<String> = []
        for witness in first where await witness.hasQuorum(client) { serving.insert(witness.url) }
        let rounds = zip(first, await Witness.ask(first.map(\.url), client))
        let steady = rounds.filter { $0.term == $1.term && serving.contains($0.url) }
        let exact = rounds.filter { old, new in
            hasOwnLog(new) || old.appliedIndex == new.appliedIndex && old.revision == new.revision
        }
        return leaderSplit(steady.map(\.1)) ?? divergence(exact.map(\.1))
    }

    private static func historySplit(_ all: [Witness]) -> MemberReport.Problem? {
        let histories = all.compactMap(\.status?.history)
        guard histories.contains(where: { histories.contains(where: $0.differs) }) else {
            return nil
        }
        return split(all) { $0.status?.history?.description }
    }

    /// An etcd and an earlier kvd keep all ids in a forced or restored cluster.
    private static func leaderSplit(_ all: [Witness]) -> MemberReport.Problem? {
        split(all) { $0.leader.map { "a quorum under leader \($0)" } }
    }

    private static func split(_ all: [Witness], by label: (Witness) -> String?)
        -> MemberReport.Problem?
    {
        let groups = Dictionary(grouping: all, by: label).compactMap { label, members in
            label.map { "\($0) at \(members.map(\.name).joined(separator: ", "))" }
        }
        guard groups.count > 1 else { return nil }
        return MemberReport.Problem(
            name: splitKind,
            text: "There is \(groups.sorted().joined(separator: "; and ")). Check the endpoints. "
                + "If they are right, choose the cluster to keep. Back up the other, stop its "
                + "members, and add them again with empty data dirs")
    }

    /// An etcd does not read its index and its revision at one instant, and its store index need
    /// not be that of a kvd beside it.
    private static func hasOwnLog(_ witness: Witness) -> Bool {
        witness.status != nil && witness.status?.sharedLog == nil
    }

    private static func isSettled(_ witness: Witness) -> Bool {
        witness.appliedIndex > 0
            && witness.status?.problems.contains { unsettled.contains($0.name) } != true
    }

    /// A copy of a cluster has its ids and its history, and can look like a member that lags. But
    /// a quorum read must see all that any member has applied before.
    private static func missingWrites(among all: [Witness], _ client: KVClient) async
        -> MemberReport.Problem?
    {
        let settled = all.filter(isSettled)
        guard let newest = settled.max(by: { $0.appliedIndex < $1.appliedIndex }) else {
            return nil
        }
        for witness in settled
        where witness.leader != nil && witness.appliedIndex < newest.appliedIndex {
            guard await lacksWrites(witness, of: newest, client) else { continue }
            return MemberReport.Problem(
                name: divergenceKind,
                text: "A quorum read at \(witness.name) lacks writes of \(newest.name). \(advice)")
        }
        return nil
    }

    private static func lacksWrites(_ witness: Witness, of newest: Witness, _ client: KVClient)
        async -> Bool
    {
        if let known = newest.revision, witness.revision ?? known < known {
            let request = RangeRequest(key: Array("_kvctl".utf8))
            let read: RangeResponse? = try? await client.v3.read(
                "kv/range", request, at: witness.url)
            if let read, read.header.revision < known { return true }
        }
        guard hasOwnLog(witness), hasOwnLog(newest), let known = newest.status?.storeIndex,
            witness.status?.storeIndex ?? known < known,
            let read = try? await client.ask(witness.url, "/v2/keys/_kvctl?quorum=true"),
            read.status == 404, let index = read.headers["X-Etcd-Index"].flatMap({ UInt64($0) })
        else { return false }
        return index < known
    }

    /// Revision and store index never fall along the log, so members need not be at one index.
    static func divergence(_ all: [Witness]) -> MemberReport.Problem? {
        let settled = all.filter(isSettled)
        for early in settled {
            for late in settled where early.appliedIndex <= late.appliedIndex {
                guard let (high, low) = fall(from: early, to: late) else { continue }
                return MemberReport.Problem(
                    name: divergenceKind,
                    text: "\(early.name) has \(high) at raft index \(early.appliedIndex), but "
                        + "\(late.name) has \(low) at \(late.appliedIndex). \(advice)")
            }
        }
        return nil
    }

    private static func fall(from early: Witness, to late: Witness) -> (String, String)? {
        if let high = early.revision, let low = late.revision, high > low {
            return ("revision \(high)", "\(low)")
        }
        guard hasOwnLog(early), hasOwnLog(late), let high = early.status, let low = late.status,
            high.storeIndex > low.storeIndex,
            // The store index also rises in the middle of an entry that expires many keys.
            high.raftIndex < low.raftIndex || high.logIndex == high.raftIndex
        else { return nil }
        return ("store index \(high.storeIndex)", "\(low.storeIndex)")
    }
}
