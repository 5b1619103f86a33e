import RaftModel

/// Peers that tell no history, and have never taken part in this one. Each may be a founder, or
/// have the dir of an earlier cluster with the same ids. Its own list of members tells which.
struct Newcomers {
    enum Verdict {
        case founder
        case stranger
        /// It, or a member that may know it, gave no list.
        case unknown
    }

    /// Raft repeats the messages beyond these.
    private static let heldMax = 64

    private(set) var verdicts: [MemberID: Verdict] = [:]
    /// The peers that are being asked, with the messages that wait for their first verdict.
    private var asked: [MemberID: [Message]] = [:]

    var isEmpty: Bool { verdicts.isEmpty && asked.isEmpty }

    /// Whether the peer gets no messages, which could overwrite its data.
    func shuns(_ peer: MemberID) -> Bool { isAwaited(peer) || verdicts[peer] == .stranger }

    private func isAwaited(_ peer: MemberID) -> Bool { asked[peer] != nil && verdicts[peer] == nil }

    /// Returns false if a question is under way.
    mutating func beginAsking(_ peer: MemberID) -> Bool {
        guard asked[peer] == nil else { return false }
        asked[peer] = []
        return true
    }

    /// Returns whether the message has to wait.
    mutating func hold(_ message: Message) -> Bool {
        guard isAwaited(message.from) else { return false }
        if asked[message.from, default: []].count < Self.heldMax {
            asked[message.from]?.append(message)
        }
        return true
    }

    /// Returns the messages that have waited. A stranger stays one until it gives another list.
    mutating func decide(_ verdict: Verdict, on peer: MemberID) -> [Message] {
        if verdict != .unknown || verdicts[peer] == nil { verdicts[peer] = verdict }
        return asked.removeValue(forKey: peer) ?? []
    }

    mutating func forget(where isKnown: (MemberID) -> Bool) {
        if !verdicts.isEmpty { verdicts = verdicts.filter { !isKnown($0.key) } }
    }
}
