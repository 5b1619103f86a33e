import Cluster
import Logging
import MemberEngine
import RaftModel

/// Finds out whether a peer without a history has a new data dir: see `Newcomers`.
extension MemberDriver {
    func askNewcomersAgain() {
        for peer in gate.newcomers.undecided { ask(newcomer: peer) }
    }

    func ask(newcomer peer: MemberID) {
        guard let member = engine.membership.enrolled(peer), gate.newcomers.beginAsking(peer) else {
            return
        }
        io.askMembers(of: member) { [weak self] members in
            guard let self else { return }
            guard let members else { return decide(nil, on: peer) }
            let verdict = gate.verdict(on: peer, listing: members)
            guard verdict == .stranger else { return decide(verdict, on: peer) }
            ask(gate.claim.namelessMembers[...], about: peer, otherwise: .stranger)
        }
    }

    /// A newcomer that seems a stranger is none if one of `witnesses` knows of its start.
    private func ask(
        _ witnesses: ArraySlice<MemberID>, about peer: MemberID, otherwise: Newcomers.Verdict?
    ) {
        guard let first = witnesses.first else { return decide(otherwise, on: peer) }
        guard let witness = engine.membership.enrolled(first) else {
            return ask(witnesses.dropFirst(), about: peer, otherwise: otherwise)
        }
        io.askMembers(of: witness) { [weak self] members in
            guard let self else { return }
            let members = members ?? []
            if members.contains(where: { $0.id == peer && !$0.clientURLs.isEmpty }) {
                return decide(.founder, on: peer)
            }
            ask(
                witnesses.dropFirst(), about: peer,
                otherwise: members.isEmpty ? nil : otherwise)
        }
    }

    private func decide(_ verdict: Newcomers.Verdict?, on peer: MemberID) {
        if verdict == nil, gate.newcomers.isAwaited(peer) {
            log.warning(
                """
                member \(peer) waits, because its data dir may be an earlier cluster's. Check that \
                this member reaches the peer URLs of all others
                """)
        }
        guard let held = gate.newcomers.decide(verdict, on: peer) else { return }
        updateHistory(reviewsPeers: true)
        receive(held.map(\.withoutWallTime))
    }

    /// Returns the messages that pass in the place of this one.
    func screenForNewcomers(_ message: Message) -> [Message] {
        switch gate.newcomers.screen(message, isFresh: gate.claim.stage == .fresh) {
        case .passes: return [message]
        case .withheld: return []
        case .showsNewLog:
            let held = gate.newcomers.accept(message.from)
            updateHistory(reviewsPeers: true)
            // Raft has not sent the append that a response refers to.
            return message.asksForVote ? held + [message] : held
        case .showsUsedLog:
            log.warning(
                """
                member \(message.from) waits, because it has \(message.index) log entries, but is \
                not known to have started in this cluster. If this lasts while all other members \
                run, move its data dir aside
                """)
            return []
        }
    }
}
