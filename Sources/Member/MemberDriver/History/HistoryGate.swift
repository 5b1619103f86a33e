import Cluster
import RaftModel
import StateMachine

/// Decides which peers are of this member's history: see `HistoryClaim`.
struct HistoryGate {
    /// A peer's account of itself on one connection.
    struct Contact {
        let claim: HistoryClaim?
        let isKvd: Bool
    }

    /// Callers can make ids up.
    private static let peersMax = 256

    private(set) var claim: HistoryClaim
    /// The last admitted contact of each peer.
    private var contacts: [MemberID: Contact] = [:]
    private var refusals: [MemberID: (conflict: HistoryConflict, at: Int64)] = [:]
    /// When messages have shown that peers have other logs. Their claims may not show it yet.
    private var divergedAt: [MemberID: Int64] = [:]
    private(set) var former: (member: FormerMember, at: Int64)?
    /// These were admitted, and have to connect again. Their messages may still be on the way.
    private(set) var dismissed: Set<MemberID> = []
    var newcomers = Newcomers()
    var leaderCheck = LeaderCheck()
    /// The first members seen after the founding term. All others were added.
    private var possibleFounders: Set<MemberID>?
    /// Until a member has started, the log may still name the history. A peer's name can then be
    /// that of an earlier restore, which this member's leader has never met.
    private var takesPeersName = false

    init(_ claim: HistoryClaim) { self.claim = claim }

    var conflicts: [HistoryConflict] {
        refusals.values.map(\.conflict).sorted { $0.peer < $1.peer }
    }

    /// Returns nil if the peer is admitted. A refusal leaves the peer's other connections alone,
    /// because an old machine can call under the id of its successor.
    mutating func judge(
        _ contact: Contact, of peer: MemberID, _ membership: Membership, now: Int64
    ) -> HistoryConflict? {
        let isMember = membership.enrolled(peer) != nil
        guard admits(contact, of: peer, membership) else {
            let conflict = HistoryConflict(of: claim, with: peer, in: contact.claim?.history)
            if isMember { refusals[peer] = (conflict, now) }
            return conflict
        }
        if contacts.count >= Self.peersMax {
            contacts = contacts.filter { membership.enrolled($0.key) != nil }
        }
        (contacts[peer], refusals[peer], divergedAt[peer]) = (contact, nil, nil)
        dismissed.remove(peer)
        if isMember, claim.stage == .settled { absorb(contact, of: peer) }
        return nil
    }

    private func admits(_ contact: Contact, of peer: MemberID, _ membership: Membership) -> Bool {
        if let other = contact.claim {
            return claim.agrees(with: other) && (divergedAt[peer] == nil || other.stage == .joining)
        }
        return newcomers.verdicts[peer] != .stranger
            && claim.admits(nameless: peer, isKvd: contact.isKvd, in: membership)
    }

    private mutating func absorb(_ contact: Contact, of peer: MemberID) {
        guard let other = contact.claim else {
            if !claim.isNewcomer(peer) || newcomers.verdicts[peer] == .founder {
                claim.record(peer)
            }
            return
        }
        for (member, tag) in other.tags { claim.record(member, tag: tag) }
        claim.outlived.formUnion(other.outlived)
        let takesName = other.history.name != nil && (takesPeersName || claim.stage != .settled)
        if takesName || claim.stage == .joining || claim.yields(to: other) {
            claim.history.learn(other.history)
        }
    }

    /// Judges a newcomer by its own list of members.
    func verdict(on peer: MemberID, listing members: [Member]) -> Newcomers.Verdict {
        // The id of an added member depends on the time, so no earlier cluster has had it.
        if possibleFounders?.contains(peer) == false { return .founder }
        if claim.isStranger(peer, listing: members) { return .stranger }
        let hasStarted = members.contains { $0.id == peer && !$0.clientURLs.isEmpty }
        return .unproven(memberCount: members.count, hasStarted: hasStarted)
    }

    /// The peers that judge this member by its claim.
    var judges: [MemberID] { contacts.filter { $0.value.claim != nil }.keys.sorted() }

    func needsNewClaim(of leader: MemberID, term: UInt64) -> Bool {
        guard let theirs = contacts[leader]?.claim else { return false }
        return leaderCheck.isOutdated(
            theirs, of: leader, term: term, for: claim,
            hasSettledPeer: contacts.values.contains { $0.claim?.stage == .settled })
    }

    mutating func awaitNewClaim(of leader: MemberID) {
        dismiss(leader)
        leaderCheck.renew(leader)
    }

    /// Returns false if the peer tells no history, or this one has no name yet.
    mutating func refuse(diverged peer: MemberID, now: Int64) -> Bool {
        guard claim.history.name != nil, contacts[peer]?.claim != nil else { return false }
        dismiss(peer)
        divergedAt[peer] = now
        return true
    }

    func marks(of peer: MemberID) -> TermMarks? { contacts[peer]?.claim?.marks }

    /// Forgets a peer's contact. Its messages are dropped until it connects again.
    private mutating func dismiss(_ peer: MemberID) {
        contacts[peer] = nil
        if dismissed.count < Self.peersMax { dismissed.insert(peer) }
    }

    /// Binds this member to the history of its first leader, or of its first voter.
    mutating func settle(with peer: MemberID, isLeader: Bool) {
        if let contact = contacts[peer] { absorb(contact, of: peer) }
        claim.stage = .settled
        if isLeader { leaderCheck.firstLeader = peer }
    }

    mutating func outlive(forced member: MemberID) { claim.outlived.insert(member) }

    mutating func follow(_ contest: Contest) {
        claim.mayBeContested = contest.holdsWrites || contest.refusesWrites
    }

    /// Whether the state has a name or marks that are not noted. A snapshot would hide such marks.
    func lags(behind state: MemberState) -> Bool {
        claim.marks != state.termMarks || (claim.history.name == nil && state.history.name != nil)
    }

    mutating func follow(_ state: MemberState) {
        claim.follow(state)
        takesPeersName = state.membership.members.contains { !$0.clientURLs.isEmpty }
        if possibleFounders == nil, state.appliedTerm > 1 {
            possibleFounders = Set(state.membership.ids)
        }
        newcomers.forget { [claim, contacts] in
            claim.tags[$0] != nil || contacts[$0]?.claim != nil
                || state.membership.enrolled($0) == nil
        }
    }

    /// Judges the admitted peers again, after the claim has changed. Returns those that have to
    /// connect again, and tell their present claims.
    mutating func review(
        since before: HistoryClaim, _ membership: Membership, isReachable: (MemberID) -> Bool
    ) -> [MemberID] {
        // The peers have admitted this member for a history that it has left.
        let hasYielded = before.yields(to: claim)
        var found: [MemberID] = []
        for (peer, contact) in contacts.sorted(by: { $0.key < $1.key }) {
            if hasYielded || !admits(contact, of: peer, membership) {
                found.append(peer)
                dismiss(peer)
            } else if claim.stage == .settled, membership.enrolled(peer) != nil, isReachable(peer) {
                absorb(contact, of: peer)
            }
        }
        return found
    }

    /// Takes a caller with another cluster id. Returns a former member that is news.
    mutating func notice(_ caller: MemberID, now: Int64) -> FormerMember? {
        guard let member = FormerMember(caller, of: claim.history) else { return nil }
        defer { former = (member, now) }
        return former == nil ? member : nil
    }

    /// A peer that runs keeps calling.
    mutating func forgetRefusals(before time: Int64) {
        if !refusals.isEmpty { refusals = refusals.filter { $0.value.at >= time } }
        if !divergedAt.isEmpty { divergedAt = divergedAt.filter { $0.value >= time } }
        if let at = former?.at, at < time { former = nil }
    }

    /// Whether no voter can be one that forgets a name, and gives another after its upgrade.
    func allowsNaming(_ membership: Membership) -> Bool {
        membership.ids.allSatisfy { id in
            guard id != claim.member else { return true }
            return contacts[id].map { $0.claim != nil } ?? (claim.tags[id] != HistoryClaim.noTag)
        }
    }

    /// Whether the peer tells no history, and nothing shows that its log is of this one.
    func doubtsLog(of peer: MemberID) -> Bool {
        guard let contact = contacts[peer], contact.claim == nil else { return false }
        return claim.hasFallenSilent(peer)
    }

    /// Returns nil unless this restored member has never run, and the peer's restore has. The two
    /// can then be of two restores. Otherwise returns the peers of a restore that the peer refuses.
    func rivals(ofEarlier peer: MemberID) -> [MemberID]? {
        guard claim.stage == .fresh, claim.history.origin == .restored,
            let theirs = contacts[peer]?.claim, theirs.history.name != nil
        else { return nil }
        return contacts.filter { $0.value.claim?.agrees(with: theirs) == false }.keys.sorted()
    }

    /// The index that a candidate's log must reach. A member that etcd's tool has restored is below
    /// it until it has the state of those restored by kvd's, which could not follow it.
    func startIndex(for candidate: MemberID, isReachable: (MemberID) -> Bool) -> UInt64 {
        let others = contacts.filter { $0.key == candidate || isReachable($0.key) }
        let preferred = others.values.compactMap(\.claim).filter(claim.yields).map(\.history)
        return (preferred + [claim.history]).filter { $0.origin == .restored }.map(\.fork.index)
            .max() ?? 0
    }

    /// Whether a majority of the voters has other histories.
    func isOutnumbered(in membership: Membership) -> Bool {
        2 * refusals.keys.count { membership[$0] != nil } > membership.members.count
    }
}

extension HistoryClaim {
    mutating func follow(_ state: MemberState) {
        follow(state.history, state.membership)
        marks = state.termMarks
        marks.end = (state.appliedIndex, state.appliedTerm)
    }
}
