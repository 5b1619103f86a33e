import Cluster
import RaftModel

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
    /// These were admitted, and no longer agree. Their messages may still be on the way.
    private(set) var dismissed: Set<MemberID> = []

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
        (contacts[peer], refusals[peer]) = (contact, nil)
        dismissed.remove(peer)
        if isMember, claim.stage == .settled { absorb(contact, of: peer) }
        return nil
    }

    private func admits(_ contact: Contact, of peer: MemberID, _ membership: Membership) -> Bool {
        contact.claim.map(claim.agrees)
            ?? claim.admits(nameless: peer, isKvd: contact.isKvd, in: membership)
    }

    private mutating func absorb(_ contact: Contact, of peer: MemberID) {
        guard let other = contact.claim else { return claim.record(peer) }
        for (member, tag) in other.tags { claim.record(member, tag: tag) }
        if other.history.name != nil || claim.stage == .joining {
            claim.history.learn(other.history)
        }
    }

    /// Binds this member to the history of its first leader, or of its first voter.
    mutating func settle(with peer: MemberID) {
        if let contact = contacts[peer] { absorb(contact, of: peer) }
        claim.stage = .settled
    }

    mutating func follow(_ history: ClusterHistory, _ membership: Membership) {
        claim.follow(history, membership)
    }

    /// Judges the admitted peers again, after the claim has changed. Returns those that have to
    /// connect again, and tell their present claims.
    mutating func review(_ membership: Membership, isReachable: (MemberID) -> Bool) -> [MemberID] {
        var found: [MemberID] = []
        for (peer, contact) in contacts.sorted(by: { $0.key < $1.key }) {
            if !admits(contact, of: peer, membership) {
                found.append(peer)
                contacts[peer] = nil
                if dismissed.count < Self.peersMax { dismissed.insert(peer) }
            } else if claim.stage == .settled, membership.enrolled(peer) != nil, isReachable(peer) {
                absorb(contact, of: peer)
            }
        }
        return found
    }

    /// A peer that runs keeps calling.
    mutating func forgetRefusals(before time: Int64) {
        if !refusals.isEmpty { refusals = refusals.filter { $0.value.at >= time } }
    }

    /// Whether no voter can be one that forgets a name, and gives another after its upgrade.
    func allowsNaming(_ membership: Membership) -> Bool {
        membership.ids.allSatisfy { id in
            guard id != claim.member else { return true }
            return contacts[id].map { $0.claim != nil } ?? (claim.tags[id] != HistoryClaim.noTag)
        }
    }

    /// Whether a majority of the voters has other histories.
    func isOutnumbered(in membership: Membership) -> Bool {
        2 * refusals.keys.count { membership[$0] != nil } > membership.members.count
    }
}
