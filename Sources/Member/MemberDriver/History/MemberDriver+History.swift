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
        claim.marks = claim.marks.recent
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
        if gate.claim.stage == .fresh { noticeFreshCampaigns(in: messages) }
        renewClaims(ofLeadersIn: messages)
        refuseDivergedPeers(in: messages)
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

    private func noticeFreshCampaigns(in messages: [Message]) {
        for request in messages
        where request.asksForVote && (request.logTerm, request.index) <= logEnd {
            gate.leaderCheck.noticeFreshCampaign(of: request.from, term: request.term)
        }
    }

    private func renewClaims(ofLeadersIn messages: [Message]) {
        for message in messages where message.settlesHistory && !message.answersVote {
            let peer = message.from
            guard peer != engine.leader, gate.needsNewClaim(of: peer, term: message.term) else {
                continue
            }
            // Both members will warn of lost streams.
            log.info("reconnecting to leader \(peer) to check its history; no action is needed")
            gate.awaitNewClaim(of: peer)
            io.disconnect(peer)
        }
    }

    private func refuseDivergedPeers(in messages: [Message]) {
        for message in messages where engine.diverges(from: message) {
            guard gate.refuse(diverged: message.from, now: io.clocks.monotonic) else { continue }
            io.disconnect(message.from)
        }
    }

    /// A snapshot has no marks for the terms that it covers, so its sender's are noted.
    func noteMarks(ofSnapshotIn message: Message) {
        guard let index = message.snapshot?.metadata.index, engine.needsSnapshot(of: message),
            let marks = gate.marks(of: message.from)
        else { return }
        engine.state.termMarks.recall(marks, through: index)
        updateHistory()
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
