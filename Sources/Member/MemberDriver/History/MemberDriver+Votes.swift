import Logging
import MemberEngine
import Platform
import RaftModel

/// Withholds the vote from an admitted peer whose election could bring another history back.
extension MemberDriver {
    /// The members of one restore start within about so many election timeouts.
    private static var rivalWaitCount: Int64 { 10 }

    var logEnd: (term: UInt64, index: UInt64) { (engine.lastLogTerm, engine.lastLogIndex) }

    func withholdsVote(_ request: Message) -> Bool {
        // Raft refuses a shorter log by itself, and learns the term. Without that term, this member
        // would never get the candidate's vote.
        guard request.asksForVote, (request.logTerm, request.index) >= logEnd,
            let reason = doubt(ofLogIn: request) ?? doubt(ofRestoreOf: request.from)
        else { return false }
        log.warning("member \(request.from) gets no vote: \(reason)")
        return true
    }

    private func doubt(ofLogIn request: Message) -> String? {
        if request.index < gate.startIndex(for: request.from, isReachable: engine.isReachable) {
            return "it lacks the state of the members that kvd's tools have restored"
        }
        guard gate.doubtsLog(of: request.from), (request.logTerm, request.index) > logEnd else {
            return nil
        }
        return """
            it reports no history, so its longer log may be an earlier cluster's. If no leader is \
            elected, start the other members, or run this version of kvd on that member
            """
    }

    private func doubt(ofRestoreOf peer: MemberID) -> String? {
        guard let rivals = gate.rivals(ofEarlier: peer) else { return nil }
        if let rival = rivals.first(where: engine.isReachable) {
            return """
                it and member \(rival) are from two restores of one point. Stop the members of the \
                restore that you do not want
                """
        }
        let now = io.clocks.monotonic
        let since = firstCanvassedAt ?? now
        firstCanvassedAt = since
        let wait = Self.rivalWaitCount * engine.configuration.electionTimeout.inNanoseconds
        guard now - since < wait else { return nil }
        return "its restore has run before. This member first waits for those of a later one"
    }
}

extension Message {
    var asksForVote: Bool { kind == .vote || kind == .preVote }
    var answersVote: Bool { kind == .voteResponse || kind == .preVoteResponse }
}
