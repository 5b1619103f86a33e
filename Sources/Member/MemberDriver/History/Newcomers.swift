import RaftModel

/// Peers that tell no history, and have never taken part in this one. Each may be a founder, or
/// have the dir of an earlier cluster with the same ids.
///
/// A peer's list of members can show that it is a stranger, but not that it is a founder, because
/// an etcd answers while it replays its log. Only the length of its log shows that.
struct Newcomers {
    enum Verdict: Equatable {
        case founder
        case stranger
        /// Its list has no start that this history lacks.
        case unproven(memberCount: Int, hasStarted: Bool)
    }

    enum Screening {
        case passes
        case withheld
        /// The sender has only the entries that found a cluster, one for each member.
        case showsNewLog
        case showsUsedLog
    }

    /// Raft repeats the messages beyond these.
    private static let heldMax = 64

    private(set) var verdicts: [MemberID: Verdict] = [:]
    /// The peers that have to give their list, and whether a request is under way.
    private var asked: [MemberID: Bool] = [:]
    /// These wait for their sender's next verdict.
    private var held: [MemberID: [Message]] = [:]

    var isEmpty: Bool { verdicts.isEmpty && asked.isEmpty }

    var undecided: [MemberID] { asked.keys.sorted() }

    func isAwaited(_ peer: MemberID) -> Bool { asked[peer] != nil && verdicts[peer] == nil }

    // MARK: Verdicts

    /// Returns false if the peer is being asked already.
    @discardableResult mutating func open(_ peer: MemberID) -> Bool {
        guard asked[peer] == nil else { return false }
        asked[peer] = false
        return true
    }

    /// Returns false if a request is under way.
    mutating func beginAsking(_ peer: MemberID) -> Bool {
        guard asked[peer] == false else { return false }
        asked[peer] = true
        return true
    }

    /// Returns the messages that have waited, or nil if there is no verdict.
    ///
    /// - Parameter verdict: nil if the peer, or a member that may know it, gave no list.
    mutating func decide(_ verdict: Verdict?, on peer: MemberID) -> [Message]? {
        guard asked.removeValue(forKey: peer) != nil else { return nil }
        guard let verdict else {
            if verdicts[peer] == nil { open(peer) }
            return nil
        }
        if verdicts[peer] != .founder || verdict == .stranger { verdicts[peer] = verdict }
        return held.removeValue(forKey: peer) ?? []
    }

    /// Makes the peer a founder. Returns the messages that have waited.
    mutating func accept(_ peer: MemberID) -> [Message] {
        (verdicts[peer], asked[peer]) = (.founder, nil)
        return held.removeValue(forKey: peer) ?? []
    }

    /// Accepts the peers that have begun without this member, if `leader` is one of them.
    mutating func join(_ leader: MemberID) {
        guard verdicts[leader]?.hasStarted == true else { return }
        verdicts = verdicts.mapValues { $0.hasStarted ? .founder : $0 }
    }

    mutating func forget(where isKnown: (MemberID) -> Bool) {
        if !verdicts.isEmpty { verdicts = verdicts.filter { !isKnown($0.key) } }
        if !asked.isEmpty { asked = asked.filter { !isKnown($0.key) } }
        if !held.isEmpty { held = held.filter { !isKnown($0.key) } }
    }

    // MARK: Messages

    /// - Parameter isFresh: whether this member has acknowledged nothing, and can take any log.
    mutating func screen(_ message: Message, isFresh: Bool) -> Screening {
        if isAwaited(message.from) { return hold(message) }
        guard case .unproven(let memberCount, let hasStarted) = verdicts[message.from] else {
            return .passes
        }
        if message.answersVote || (isFresh && hasStarted) { return .passes }
        // Its list may be out of date.
        open(message.from)
        if message.asksForVote || (message.kind == .appendResponse && !message.reject) {
            return message.index <= memberCount ? .showsNewLog : .showsUsedLog
        }
        // An etcd repeats the proposal of its client URLs only after seconds.
        return message.kind == .propose ? hold(message) : .withheld
    }

    /// Returns what may be sent in the place of `message`. Raft sends no snapshot to a peer whose
    /// responses are withheld.
    func outgoing(_ message: Message) -> Message? {
        guard !isAwaited(message.to), verdicts[message.to] != .stranger else { return nil }
        guard case .unproven = verdicts[message.to] else { return message }
        if message.asksForVote || message.answersVote { return message }
        guard message.kind == .heartbeat else { return nil }
        // An empty append at index 0 changes no log, and its response has the commit index.
        return Message(.append, to: message.to, from: message.from, term: message.term)
    }

    private mutating func hold(_ message: Message) -> Screening {
        if held[message.from, default: []].count < Self.heldMax {
            held[message.from, default: []].append(message)
        }
        return .withheld
    }
}

extension Newcomers.Verdict {
    fileprivate var hasStarted: Bool {
        if case .unproven(_, true) = self { true } else { false }
    }
}
