import RaftModel

/// Peers that tell no history, and have never taken part in this one. Each may be a founder, or
/// have the dir of an earlier cluster with the same ids. Its own list of members tells which.
struct Newcomers {
    enum Verdict {
        case founder
        case stranger
        /// Its list lacks itself, as that of a member that joins.
        case unknown
    }

    private struct Question {
        /// These wait for the peer's first verdict.
        var held: [Message] = []
        var isUnderWay = false
        /// The last answers, which were all the same.
        var answers: (verdict: Verdict?, count: Int) = (nil, 0)
    }

    /// Raft repeats the messages beyond these.
    private static let heldMax = 64

    private(set) var verdicts: [MemberID: Verdict] = [:]
    private var asked: [MemberID: Question] = [:]

    var isEmpty: Bool { verdicts.isEmpty && asked.isEmpty }

    var undecided: [MemberID] { asked.keys.sorted() }

    /// Whether the peer gets no messages, which could overwrite its data.
    func shuns(_ peer: MemberID) -> Bool { isAwaited(peer) || verdicts[peer] == .stranger }

    private func isAwaited(_ peer: MemberID) -> Bool { asked[peer] != nil && verdicts[peer] == nil }

    /// Returns false if the peer is being asked already.
    mutating func open(_ peer: MemberID) -> Bool {
        guard asked[peer] == nil else { return false }
        asked[peer] = Question()
        return true
    }

    /// Returns false if a request is under way.
    mutating func beginAsking(_ peer: MemberID) -> Bool {
        guard asked[peer]?.isUnderWay == false else { return false }
        asked[peer]?.isUnderWay = true
        return true
    }

    /// Returns whether the message has to wait.
    mutating func hold(_ message: Message) -> Bool {
        guard isAwaited(message.from) else { return false }
        if asked[message.from]?.held.count ?? 0 < Self.heldMax {
            asked[message.from]?.held.append(message)
        }
        return true
    }

    /// Returns the messages that have waited, or nil if the peer has to be asked again. A stranger
    /// stays one until it gives another list.
    ///
    /// - Parameter verdict: nil if the peer, or a member that may know it, gave no list.
    mutating func decide(_ verdict: Verdict?, on peer: MemberID) -> [Message]? {
        guard var question = asked.removeValue(forKey: peer) else { return nil }
        if verdict == nil, verdicts[peer] != nil { return question.held }
        let count = question.answers.verdict == verdict ? question.answers.count + 1 : 1
        guard let verdict, count >= verdict.answersMin else {
            (question.isUnderWay, question.answers) = (false, (verdict, count))
            asked[peer] = question
            return nil
        }
        if verdict != .unknown || verdicts[peer] == nil { verdicts[peer] = verdict }
        return question.held
    }

    mutating func forget(where isKnown: (MemberID) -> Bool) {
        if !verdicts.isEmpty { verdicts = verdicts.filter { !isKnown($0.key) } }
        if !asked.isEmpty { asked = asked.filter { !isKnown($0.key) } }
    }
}

extension Newcomers.Verdict {
    /// An etcd answers while it replays its log. Its list is empty at first, then has no starts.
    fileprivate var answersMin: Int {
        switch self {
        case .stranger: 1
        case .founder: 3
        case .unknown: 10
        }
    }
}
