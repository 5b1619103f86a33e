import Cluster
import RaftModel

/// Knows which members can apply v3 entries. v3 is not switched on while one is known to lack it.
///
/// A cluster from before v3 also waits for every member that is unheard, because that may be an
/// older one. In a cluster that began with v3, a quorum is enough.
struct V3Support {
    /// The members that have announced their features since this one started.
    private var announced: [MemberID: Bool] = [:]
    /// The members that keep the bytes of a name that is not UTF-8, as kvd does from 0.4 on.
    private var withByteNames: Set<MemberID> = []

    mutating func set(_ isSupported: Bool, byteNames: Bool, by member: MemberID) {
        announced[member] = isSupported
        if byteNames { withByteNames.insert(member) } else { withByteNames.remove(member) }
    }

    /// Returns why a name that is not UTF-8 cannot go into the log now, or nil.
    func refusalOfByteNames(_ membership: Membership, own: MemberID) -> Refusal? {
        membership.listed.first { $0.id != own && !withByteNames.contains($0.id) }
            .map { .memberLacksByteNames($0.id) }
    }

    /// Returns why v3 cannot be switched on now, or nil.
    func refusal(_ membership: Membership, _ configuration: EngineConfiguration) -> Refusal? {
        let own = configuration.member
        let others = membership.listed.filter { $0.id != own }
        if let old = others.first(where: { announced[$0.id] == false }) {
            return .memberLacksV3(Self.name(of: old))
        }
        let heard = membership.ids.count { $0 == own || announced[$0] == true }
        if configuration.mode.record.hasV3, heard > membership.members.count / 2 { return nil }
        return others.first { announced[$0.id] == nil }.map { .memberUnheard(Self.name(of: $0)) }
    }

    private static func name(of member: Member) -> String {
        "\(member.id) (\(member.name.isEmpty ? member.peerURLs.first ?? "" : member.name))"
    }
}
