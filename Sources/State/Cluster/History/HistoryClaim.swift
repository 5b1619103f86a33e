package import RaftModel

/// A member's account of its history, which it tells each peer and keeps in `member/history`.
///
/// Two named histories are compared by their names. Before that, equal beginnings are not enough,
/// because a point can be restored twice. So each data dir that begins a history gets a random tag,
/// and members remember the tags of the dirs that they have worked with. A member that comes with
/// another dir has been restored or emptied since.
package struct HistoryClaim: Equatable, Sendable {
    package enum Stage: String, Sendable {
        /// The dir is empty, and takes the history of its first leader.
        case joining
        /// The dir is new or restored, and has not had a leader.
        case fresh
        case settled
    }

    /// The tag of a dir that has none, or of a member that has started and was never heard.
    package static let noTag: UInt64 = 0
    private static let tagsMax = 256

    package let member: MemberID
    package var stage: Stage
    package var history: ClusterHistory
    /// The members that have taken part, and this one.
    package private(set) var tags: [MemberID: UInt64]
    package var marks = TermMarks()
    /// The members that have forced a new cluster while this one kept its quorum.
    package var outlived: Set<MemberID> = []
    /// Whether this member has a leader and reaches a quorum. It tells that, and never saves it.
    /// A kvd before 0.5.1 does not tell it.
    package var hasQuorum: Bool?
    /// Whether writes wait or fail because of an older cluster. A restart then waits for its call.
    package var mayBeContested = false
    /// Whether this member of an unnamed, inherited history has yet to publish itself.
    private var isUnpublished = false

    package init(
        of member: MemberID, _ stage: Stage, in history: ClusterHistory, tag: UInt64 = noTag
    ) {
        (self.member, self.stage, self.history, tags) = (member, stage, history, [member: tag])
    }

    package var tag: UInt64 { tags[member] ?? Self.noTag }

    /// Records that another member takes part. Its first tag stays.
    package mutating func record(_ other: MemberID, tag: UInt64 = noTag) {
        guard other != member, tags[other, default: Self.noTag] == Self.noTag,
            tags.count < Self.tagsMax
        else { return }
        tags[other] = tag
    }

    /// Takes what the applied entries say.
    package mutating func follow(_ applied: ClusterHistory, _ membership: Membership) {
        history.learn(applied)
        isUnpublished =
            history == .inherited && membership.enrolled(member)?.clientURLs.isEmpty ?? true
        for started in membership.members where !started.clientURLs.isEmpty {
            stage = .settled
            record(started.id)
        }
        for learner in membership.learners { record(learner.id) }
        for id in tags.keys where id != member && membership.removed.contains(id) { tags[id] = nil }
        if !outlived.isEmpty { outlived.subtract(membership.removed) }
    }
}

// MARK: - Comparing

extension HistoryClaim {
    /// Whether the two members may exchange messages. With equal knowledge, both say the same.
    package func agrees(with other: HistoryClaim) -> Bool {
        if stage == .joining || other.stage == .joining { return true }
        if let name = history.name, let otherName = other.history.name {
            return name == otherName && !marks.contradicts(other.marks)
        }
        if knowsAnotherDir(than: other) || other.knowsAnotherDir(than: self) { return false }
        guard history.beginsLike(other.history) else {
            return continues(other) || other.continues(self) || yields(to: other)
                || other.yields(to: self)
        }
        return !hasNeverSeen(other) && !other.hasNeverSeen(self)
    }

    /// Whether this member would take the other's history. A fresh one has acknowledged nothing.
    package func yields(to other: HistoryClaim) -> Bool {
        stage == .fresh && history.yields(to: other.history)
    }

    /// All inherited histories begin alike, also one that an earlier kvd has restored from another.
    /// A member that has published itself to others, but not in this history, is of that other one.
    private func hasNeverSeen(_ other: HistoryClaim) -> Bool {
        history.origin == .inherited && history.name != nil && other.tags.count > 1
            && !other.isUnpublished && tags[other.member] == nil
    }

    private func knowsAnotherDir(than other: HistoryClaim) -> Bool {
        // A member settles before it takes part, so a fresh dir is not the one that has.
        if other.stage == .fresh { return tags[other.member, default: other.tag] != other.tag }
        return other.tags.contains { id, tag in
            tag != Self.noTag && ![Self.noTag, tag].contains(tags[id, default: tag])
        }
    }

    /// Whether `other` has been in this history while it ran etcd or an earlier kvd, which keep no
    /// record of a history's beginning.
    private func continues(_ other: HistoryClaim) -> Bool {
        guard other.history.origin == .inherited else { return false }
        let isStrict = !history.founders.isEmpty && !history.isByOtherTool
        if stage == .fresh { return !isStrict }
        if isStrict, history.founders.contains(other.member) { return false }
        return tags[other.member] == other.tag || (tag != Self.noTag && other.tags[member] == tag)
    }

    /// Whether a peer that tells no history may take part: an etcd, or a kvd up to 0.4.0.
    ///
    /// The members of a restore's source can have the ids of its founders. An id that was added
    /// later depends on the time, so it belongs to one history only.
    package func admits(nameless peer: MemberID, isKvd: Bool, in membership: Membership) -> Bool {
        // An etcd can run a dir that etcd's tool has restored.
        guard history.founders.count > 1, isKvd || !history.isByOtherTool else { return true }
        // All members of a named source told their history, so this one has gone back since.
        if history.fork.parent != nil, tags[peer] != nil { return true }
        let isAdded = membership.enrolled(peer) != nil || membership.enrolled(member) == nil
        return isAdded && !history.founders.contains(peer)
    }

    /// Whether a cluster that told no history may have had this one's ids before.
    private var mayRepeatIDs: Bool {
        stage != .joining && (history.origin == .new || history.isByOtherTool)
    }

    /// Whether a peer that tells no history has to show that it is new.
    package func isNewcomer(_ peer: MemberID) -> Bool { mayRepeatIDs && tags[peer] == nil }

    /// The members that can have let a newcomer start in this history without telling this one.
    package var namelessMembers: [MemberID] {
        tags.filter { history.name == nil && $0.key != member && $0.value == Self.noTag }.keys
            .sorted()
    }

    /// Whether a newcomer's list of members has a start that this history lacks.
    package func isStranger(_ peer: MemberID, listing members: [Member]) -> Bool {
        let unstarted = stage == .fresh ? member : peer
        return members.contains { $0.id == unstarted && !$0.clientURLs.isEmpty }
    }

    /// Whether a peer that tells no history has told this one before. It may be a downgraded
    /// member, or the program and dir of an earlier cluster.
    package func hasFallenSilent(_ peer: MemberID) -> Bool {
        mayRepeatIDs && tags[peer, default: Self.noTag] != Self.noTag
    }

    /// Whether `kvctl recover` began `other` from this history, and counted this member as lost.
    /// Member ids do not prove that, because a restored or new cluster reuses them.
    ///
    /// - Parameter sharesLog: whether etcds can be members, which keeps a history unnamed.
    package func isSuperseded(by other: ClusterHistory, sharesLog: Bool = false) -> Bool {
        guard stage == .settled, other.lost.contains(member) else { return false }
        if let parent = other.fork.parent { return parent == history.name }
        return history.origin == .inherited || (sharesLog && history.name == nil)
    }

    /// Whether `caller` is of a cluster that had this member's address first, and can take writes.
    package func isRival(of caller: HistoryClaim, hasSameClusterID: Bool) -> Bool {
        // The response fences a caller that is superseded, unless its version is too old for that.
        if caller.hasQuorum != nil, caller.isSuperseded(by: history, sharesLog: true) {
            return false
        }
        return hasSameClusterID ? !agrees(with: caller) : history.mayDescend(from: caller.history)
    }

    /// Whether `other` is of a cluster that was forced from this one. That has removed this member.
    package func isSucceeded(by other: HistoryClaim) -> Bool {
        guard other.history.origin == .forced, stage == .settled, !outlived.contains(other.member)
        else { return false }
        guard history.name == nil else { return other.history.dissolved == history.name }
        return history == .inherited || (other.history.dissolved == nil && history.origin == .new)
    }
}

// MARK: - Format

extension HistoryClaim {
    /// Numbers are in hex. Readers ignore further words.
    ///
    ///     MEMBER STAGE HISTORY MEMBER.TAG.MEMBER.TAG… [unpublished] [terms=… [firsts=…]]
    ///     [outlived=MEMBER.…] [contested] [quorum | noquorum]
    package var text: String {
        let pairs = tags.sorted { $0.key < $1.key }.flatMap { [$0.key.rawValue, $0.value] }
        let words: [String?] = [
            "\(member) \(stage.rawValue) \(history.text) \(pairs.dottedHex)",
            isUnpublished ? "unpublished" : nil, marks.text,
            outlived.isEmpty ? nil : "outlived=\(outlived.sorted().map(\.rawValue).dottedHex)",
            mayBeContested ? "contested" : nil, hasQuorum.map { $0 ? "quorum" : "noquorum" },
        ]
        return words.compactMap(\.self).joined(separator: " ")
    }

    package init?(text: some StringProtocol) {
        let words = text.split(separator: " ")
        guard words.count >= 4, let member = MemberID(hex: words[0]),
            let stage = Stage(rawValue: String(words[1])),
            let history = ClusterHistory(text: words[2]), let pairs = [UInt64](dottedHex: words[3]),
            pairs.count.isMultiple(of: 2), pairs.count <= 2 * Self.tagsMax
        else { return nil }
        self.init(of: member, stage, in: history)
        isUnpublished = words.dropFirst(4).contains("unpublished")
        mayBeContested = words.dropFirst(4).contains("contested")
        if words.dropFirst(4).contains("quorum") { hasQuorum = true }
        if words.dropFirst(4).contains("noquorum") { hasQuorum = false }
        marks = TermMarks(words: words.dropFirst(4))
        if let word = words.dropFirst(4).first(where: { $0.hasPrefix("outlived=") }) {
            let ids = [UInt64](dottedHex: word.dropFirst("outlived=".count)) ?? []
            outlived = Set(ids.prefix(Self.tagsMax).map { MemberID($0) })
        }
        for place in stride(from: 0, to: pairs.count, by: 2) {
            tags[MemberID(pairs[place])] = pairs[place + 1]
        }
    }
}
