package import Cluster
import Logging
import MemberEngine
package import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// Keeps members of other histories out. The transport tells `historyClaim` on each connection, and
/// passes the peer's to `admit` before anything else.
extension MemberDriver {
    /// A conflict is reported for so many nanoseconds after the peer's last call.
    private static var conflictLife: Int64 { 5_000_000_000 }

    /// The peers that are kept out at present.
    package var historyConflicts: [HistoryConflict] { gate.conflicts }

    /// It has no effect, so the transport can ask for it while it sends.
    package var historyClaim: HistoryClaim {
        var claim = gate.claim
        claim.follow(engine.state)
        claim.hasQuorum = !fence.isUp && engine.leader != .none && reachesQuorum()
        return claim
    }

    /// Returns nil if the connection may carry messages.
    ///
    /// - Parameter claim: nil from an etcd, or a kvd up to 0.4.0.
    package func admit(_ peer: MemberID, claim: HistoryClaim?, isKvd: Bool) -> HistoryConflict? {
        updateHistory()
        let (known, now) = (gate.conflicts, io.clocks.monotonic)
        if claim == nil, gate.claim.isNewcomer(peer), gate.newcomers.open(peer) {
            ask(newcomer: peer)
        }
        var conflict: HistoryConflict?
        updateHistory { [engine] in
            conflict = $0.judge(
                .init(claim: claim, isKvd: isKvd), of: peer, engine.membership, now: now)
        }
        for new in gate.conflicts where !known.contains(new) {
            log.error("\(new). They exchange no votes or entries. To fix it, \(new.help)")
        }
        return conflict
    }

    /// Returns the messages that the engine may take now.
    func screen(_ messages: [Message]) -> [Message] {
        guard !fence.isUp else { return [] }
        var messages = messages
        for request in messages where request.asksForVote { noticeCampaign(request) }
        renewClaims(ofLeadersIn: messages)
        if !gate.dismissed.isEmpty { messages.removeAll { gate.dismissed.contains($0.from) } }
        if !gate.newcomers.isEmpty { messages = messages.flatMap(screenForNewcomers) }
        if messages.contains(where: \.asksForVote) { messages.removeAll(where: withholdsVote) }
        var isHeld = historyNote.isHolding
        if gate.claim.stage != .settled, let first = messages.first(where: \.settlesHistory) {
            if !first.answersVote { gate.newcomers.join(first.from) }
            updateHistory { $0.settle(with: first.from, isLeader: !first.answersVote) }
            messages.removeAll { gate.dismissed.contains($0.from) }
            isHeld = gate.claim.isWorthSaving
        }
        guard isHeld else { return messages }
        historyNote.hold(messages)
        return []
    }

    private func noticeCampaign(_ request: Message) {
        let (theirs, peer) = ((request.logTerm, request.index), request.from)
        if gate.claim.stage == .fresh {
            if theirs <= logEnd { gate.leaderCheck.notice(.fresh, of: peer, term: request.term) }
        } else if request.kind == .vote, theirs < (engine.state.appliedTerm, engine.appliedIndex) {
            // After a pre-vote, a candidate can still catch up.
            gate.leaderCheck.notice(.behind, of: peer, term: request.term)
        }
    }

    private func renewClaims(ofLeadersIn messages: [Message]) {
        for message in messages where message.settlesHistory && !message.answersVote {
            let (peer, term) = (message.from, message.term)
            // An append can overtake the vote request, which has another stream.
            if message.kind == .append, engine.isContradicted(by: message) {
                gate.leaderCheck.notice(.behind, of: peer, term: term)
            }
            // An earlier copy of the present leader has the same id.
            guard peer != engine.leader || gate.leaderCheck.saw(.behind, of: peer, term: term),
                gate.needsNewClaim(of: peer, term: term)
            else { continue }
            gate.awaitNewClaim(of: peer, now: io.clocks.monotonic)
            io.disconnect(peer)
        }
    }

    /// Makes a change, and brings state, gate, connections and file into agreement.
    func updateHistory(reviewsPeers: Bool = false, _ change: (inout HistoryGate) -> Void = { _ in })
    {
        let (before, state, membership) = (gate.claim, engine.state, engine.membership)
        change(&gate)
        gate.follow(state)
        if reviewsPeers || gate.claim != before {
            for peer in gate.review(since: before, membership, isReachable: engine.isReachable) {
                io.disconnect(peer)
            }
            state.history.learn(gate.claim.history)
            if gate.claim.history != before.history { log.info("this is \(state.history)") }
            // Without the name, they would drop this member's first heartbeats if it led.
            if gate.claim.history.name != before.history.name { gate.judges.forEach(io.tellClaim) }
        }
        gate.forgetRefusals(before: io.clocks.monotonic - Self.conflictLife)
        // A longer wait for a leader's claim would start an election.
        let patience = engine.configuration.electionTimeout.inNanoseconds / 4
        gate.leaderCheck.relent(
            upTo: state.appliedTerm, askedBefore: io.clocks.monotonic - patience)
        engine.mayNameHistory = state.history.name == nil && gate.allowsNaming(membership)
        let isOutnumbered = engine.leader == .none && gate.isOutnumbered(in: membership)
        engine.setHistoryRefusal(fence.isUp ? .fenced : isOutnumbered ? .otherHistory : nil)
        engine.holdsProposals = contest.holdsWrites
        engine.setIsContested(contest.refusesWrites)
        gate.follow(contest)
        saveFence()
        saveHistory()
    }

    private func saveHistory() {
        let claim = gate.claim
        guard historyNote.beginSaving(claim, now: io.clocks.monotonic) else { return }
        writeNote { directory throws(StorageError) in
            try HistoryFile(in: directory.memberPath, storage: directory.storage).save(claim)
        } then: { [weak self] error in
            self?.historySaved(claim, error)
        }
    }

    private func historySaved(_ claim: HistoryClaim, _ error: StorageError?) {
        if let error {
            if !historyNote.hasFailed { log.warning("the history could not be saved: \(error)") }
            return historyNote.failed(now: io.clocks.monotonic)
        }
        let held = historyNote.wasSaved(claim)
        if !held.isEmpty { receive(held) }
        saveHistory()
    }
}

extension Message {
    /// Whether it comes from a leader, or can make its receiver one.
    fileprivate var settlesHistory: Bool {
        switch kind {
        case .append, .heartbeat, .snapshot: true
        case .voteResponse: !reject
        default: false
        }
    }
}
