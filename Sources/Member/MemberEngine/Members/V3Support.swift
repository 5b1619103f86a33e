import Cluster
import RaftModel

/// Knows which members can apply v3 entries. v3 is switched on only when all of them can.
struct V3Support {
    /// The members that have announced their features since this one started.
    private var announced: [MemberID: Bool] = [:]

    mutating func set(_ isSupported: Bool, by member: MemberID) { announced[member] = isSupported }

    /// Returns why v3 cannot be switched on now, or nil.
    func refusal(_ membership: Membership, own: MemberID) -> Refusal? {
        let others = membership.listed.filter { $0.id != own }
        if let old = others.first(where: { announced[$0.id] == false }) {
            return .memberLacksV3(Self.name(of: old))
        }
        return others.first { announced[$0.id] == nil }.map { .memberUnheard(Self.name(of: $0)) }
    }

    private static func name(of member: Member) -> String {
        "\(member.id) (\(member.name.isEmpty ? member.peerURLs.first ?? "" : member.name))"
    }
}
