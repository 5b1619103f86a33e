import RaftModel

/// All members, in ascending order of ids. They are few, so a scan is faster than a dictionary.
struct Members: Sendable {
    private(set) var voterCount = 0
    var all: [Progress] = []

    /// The number of voters in a majority. Never reached if there are no voters.
    var quorum: Int { voterCount / 2 + 1 }
    var ids: [MemberID] { all.map(\.id) }

    init(_ ids: [MemberID], next: UInt64) {
        for id in ids where id != .none { add(id, isVoter: true, next: next) }
    }

    func position(of id: MemberID) -> Int? {
        for i in all.indices where all[i].id == id { return i }
        return nil
    }

    func isVoter(_ id: MemberID) -> Bool { position(of: id).map { all[$0].isVoter } ?? false }

    /// Whether two different members are enough for a majority.
    func isQuorum(_ one: MemberID, and other: MemberID) -> Bool {
        quorum <= 2 && isVoter(one) && isVoter(other)
    }

    /// Adds a member, or turns a learner into a voter.
    mutating func add(_ id: MemberID, isVoter: Bool, next: UInt64) {
        if let known = position(of: id) {
            guard isVoter, !all[known].isVoter else { return }
            all[known].isVoter = true
        } else {
            var progress = Progress(id: id, isVoter: isVoter)
            progress.next = next
            // Otherwise the next quorum check could count it as dead before it was able to answer.
            progress.isRecentlyActive = true
            all.insert(progress, at: all.firstIndex { $0.id > id } ?? all.endIndex)
        }
        voterCount += isVoter ? 1 : 0
        assert(voterCount == all.count { $0.isVoter })
    }

    mutating func remove(_ id: MemberID) {
        guard let position = position(of: id) else { return }
        voterCount -= all[position].isVoter ? 1 : 0
        all.remove(at: position)
        assert(voterCount == all.count { $0.isVoter })
    }

    /// Returns the greatest value that a quorum of voters has reached, or 0 without voters.
    ///
    /// Quadratic in the number of members, without allocation. For a few members this is faster
    /// than sorting.
    func quorumValue(of value: (borrowing Progress) -> UInt64) -> UInt64 {
        var best: UInt64 = 0
        for i in all.indices where all[i].isVoter {
            let candidate = value(all[i])
            guard candidate > best else { continue }
            var reached = 0
            for j in all.indices where all[j].isVoter && value(all[j]) >= candidate { reached += 1 }
            if reached >= quorum { best = candidate }
        }
        return best
    }

    func votes(_ vote: Progress.Vote) -> Int {
        var count = 0
        for i in all.indices where all[i].isVoter && all[i].vote == vote { count += 1 }
        return count
    }

    mutating func clearVotes() {
        for i in all.indices { all[i].vote = .none }
    }

    mutating func tick() {
        for i in all.indices { all[i].silentTicks? += 1 }
    }

    /// Whether a quorum of voters, including `id` itself, has responded within so many ticks.
    func hasQuorumResponded(to id: MemberID, within ticks: Int) -> Bool {
        all.count { $0.isVoter && ($0.id == id || $0.silentTicks ?? .max <= ticks) } >= quorum
    }

    /// Returns whether a quorum of voters, including `id` itself, was active since the last call.
    mutating func takeQuorumActivity(of id: MemberID) -> Bool {
        var active = 0
        for i in all.indices {
            if all[i].isVoter, all[i].isRecentlyActive || all[i].id == id { active += 1 }
            (all[i].wasActive, all[i].isRecentlyActive) = (all[i].isRecentlyActive, false)
        }
        return active >= quorum
    }
}
