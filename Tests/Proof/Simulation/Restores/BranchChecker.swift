import MemberEngine
import RaftModel

/// Follows the members once a majority has gone back to copies of its volumes.
///
/// The operator has given up the later writes, and terms can repeat. But each member must keep to
/// one branch, and must not vouch for the entries of another.
final class BranchChecker {
    private unowned let site: Site
    var hasReverted = false
    /// The chains of the entries that leaders have sent.
    private var led: Set<UInt64> = []

    init(_ site: Site) { self.site = site }

    func sent(_ entries: [Entry], from leader: Volume) {
        leader.log.record(entries)
        for entry in entries { led.insert(leader.log.chain(at: entry.index)) }
    }

    /// - Parameter chain: the sender's, at the message's index.
    func check(_ message: Message, with chain: UInt64, from sender: SiteMember, to peer: SiteMember)
    {
        guard hasReverted, message.kind == .appendResponse, !message.reject, peer.engine.isLeader,
            message.term == peer.engine.term, message.index <= peer.engine.lastLogIndex
        else { return }
        site.require(
            chain == peer.volume.log.chain(at: message.index),
            "a member acknowledges only its leader's entries",
            "\(sender.status), and acknowledges \(message.index) to: \(peer.status)")
    }

    /// Moves a volume to the branch that has the entries which its member has applied.
    ///
    /// - Parameter before: the entry that this run of the member had applied last.
    func place(_ volume: Volume, at index: UInt64, after before: (index: UInt64, chain: UInt64)?) {
        guard hasReverted else { return }
        let log = volume.log
        site.require(
            before.map { log.chain(at: $0.index) == $0.chain } ?? true,
            "a member keeps the entries that it has applied", "\(volume): \(site.status)")
        site.require(
            index <= volume.timeline.firstIndex || led.contains(log.chain(at: index)),
            "no log mixes two branches", "\(volume): \(site.status)")
        guard !volume.timeline.agrees(with: log, through: index) else { return }
        let known = site.timelines.filter { $0.agrees(with: log, through: index) }
        volume.timeline = known.max { $0.lastIndex < $1.lastIndex } ?? branch(volume)
    }

    private func branch(_ volume: Volume) -> Timeline {
        let branch = volume.timeline.branch(for: volume.log)
        site.note("\(volume) begins a branch after \(branch.lastIndex)")
        site.coverage.count(.historyBranched)
        return branch
    }
}
