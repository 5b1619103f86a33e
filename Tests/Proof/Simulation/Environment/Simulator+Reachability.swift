import Cluster
import RaftModel

extension Simulator {
    /// Whether the host in `slot` can exchange messages with a member.
    func isReachable(_ id: MemberID, from slot: Int) -> Bool {
        guard let other = self.slot(of: id) else { return false }
        return hosts[other].isRunning && !network.isCut(slot, other)
            && !network.isCut(other, slot)
    }

    /// Whether a majority of the voters has an entry durably. The committing member may have
    /// counted the voters as of `before` or as of `after` its turn.
    ///
    /// An entry that a member lost to bit rot counts as durable, because the member had
    /// acknowledged it.
    func isDurable(
        _ index: UInt64, _ term: UInt64, before: Membership?, after: Membership
    ) -> Bool {
        if let before, isDurable(index, term, on: before) { return true }
        return isDurable(index, term, on: after)
    }

    private func isDurable(_ index: UInt64, _ term: UInt64, on membership: Membership) -> Bool {
        let holders = membership.members.count { member in
            guard let slot = slot(of: member.id) else { return false }
            let host = hosts[slot]
            return host.durable.holds(index, term)
                || host.logBeforeRot?.holds(index, term) ?? false
        }
        return holders > membership.members.count / 2
    }
}
