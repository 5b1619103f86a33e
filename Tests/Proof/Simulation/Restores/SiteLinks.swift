import Cluster
import MemberDriver
import MemberEngine
import Platform
import RaftModel
import StateMachine
import Storage
import StorageIO

/// A member's transport. The ends of a stream tell their claims once, when it opens. Without a
/// stream, a message is a POST with its own claim.
final class SiteLinks {
    private static let rule = "members of different histories exchange nothing"

    private unowned let own: SiteMember
    private var streams: [MemberID: SiteMember] = [:]
    /// The volume that has last called as the leader, for each id and term.
    private var leaders: [MemberID: [UInt64: Volume]] = [:]

    init(_ own: SiteMember) { self.own = own }

    private var site: Site { own.site }
    private var id: MemberID { own.volume.member }

    func isConnected(to peer: MemberID) -> Bool { streams[peer] != nil }

    func close(_ peer: MemberID) { streams.removeValue(forKey: peer)?.links.streams[id] = nil }

    func closeAll() { for peer in streams.keys { close(peer) } }

    func dial() {
        for member in own.engine.membership.listed where member.id != id {
            guard let peer = reach(member.id) else {
                close(member.id)
                continue
            }
            guard !isConnected(to: member.id), site.random.chance(percent: 40) else { continue }
            let isForeign =
                own.volume.timeline.excludes(peer.volume.timeline) && !replaysInvitation(of: peer)
            if peer.links.admits(own, own.driver?.historyClaim, isForeign: isForeign),
                admits(peer, peer.driver?.historyClaim, isForeign: isForeign)
            {
                (streams[member.id], peer.links.streams[id]) = (peer, own)
            }
        }
    }

    /// A member that joins a forced or recovered cluster replays the earlier members, and dials
    /// them. One that has received nothing yet admits any caller, but no message may follow.
    private func replaysInvitation(of peer: SiteMember) -> Bool {
        let (ours, theirs) = (own.volume.timeline, peer.volume.timeline)
        return peer.driver?.historyClaim.stage == .joining && peer.engine.lastLogIndex == 0
            && ours !== theirs && ours.descends(from: theirs)
            && own.engine.membership.enrolled(id) == nil
    }

    /// Returns the process at a member's address, if it passes the checks of ids that etcd has.
    private func reach(_ member: MemberID) -> SiteMember? {
        guard let peer = site.machine(of: member)?.member, peer.volume.member == member,
            peer.engine.clusterID == own.engine.clusterID,
            !peer.engine.membership.removed.contains(id),
            !site.network.isCut(own.volume.slot, peer.volume.slot)
        else { return nil }
        guard cannotTellApart(peer) else { return peer }
        site.coverage.count(.twinKeptApart)
        return nil
    }

    /// Two members that know no two dirs of one member take each other for a late start of the same
    /// point. No protocol could tell, so the network keeps these two apart.
    private func cannotTellApart(_ peer: SiteMember) -> Bool {
        let (ours, theirs) = (own.volume.timeline, peer.volume.timeline)
        guard ours.excludes(theirs), ours.beginsLike(theirs) else { return false }
        let areNamed = [own, peer].allSatisfy { $0.engine.state.history.name != nil }
        return !areNamed && !knowsTwin(of: peer) && !peer.links.knowsTwin(of: own)
    }

    /// Whether this member knows another dir of the peer, or of a member that the peer knows.
    private func knowsTwin(of peer: SiteMember) -> Bool {
        let (ours, theirs) = (own.driver?.historyClaim.tags, peer.driver?.historyClaim.tags)
        // Only a fresh dir is surely not the one that has started.
        let seemsNew =
            peer.driver?.historyClaim.stage != .settled
            && !(peer.volume.isVouchedFor && hasTag(of: peer))
        return (own.volume.acquaintances.contains(peer.volume.member) && seemsNew)
            || (theirs ?? [:]).contains { member, tag in
                (tag != HistoryClaim.noTag || member == peer.volume.member)
                    && ![HistoryClaim.noTag, tag].contains(ours?[member] ?? tag)
            }
    }

    private func hasTag(of peer: SiteMember) -> Bool {
        own.driver?.historyClaim.tags[peer.volume.member] == peer.driver?.historyClaim.tag
    }

    /// Marks the dirs that this member has rightly taken for its own history's so far.
    func vouch() {
        for peer in streams.values where !peer.volume.isVouchedFor && hasTag(of: peer) {
            peer.volume.isVouchedFor = !own.volume.timeline.excludes(peer.volume.timeline)
        }
    }

    private func admits(_ peer: SiteMember, _ claim: HistoryClaim?, isForeign: Bool) -> Bool {
        guard let driver = own.driver else { return false }
        guard driver.admit(peer.volume.member, claim: claim, isKvd: true) == nil else {
            let isTwin = own.volume.timeline.beginsLike(peer.volume.timeline)
            site.coverage.count(isTwin ? .twinRefused : .otherHistoryRefused)
            return false
        }
        site.require(!isForeign, Self.rule, "\(own.status), and admits: \(peer.status)")
        if own.engine.state.history.name == nil, claim?.stage == .fresh {
            own.volume.welcome(peer.volume)
        }
        var abilities = PeerAbilities(isKvd: true, takesSnapshotFiles: true, ordersProposals: true)
        abilities.keepsByteNames = true
        driver.learnt(abilities, of: peer.volume.member)
        return true
    }

    // MARK: Messages

    func send(_ message: Message, _ file: OpenSnapshot<SimulatedStorage>? = nil) {
        let (sender, site) = (own, site)
        func report(_ succeeded: Bool) {
            guard message.kind == .snapshot else { return }
            sender.later(0) { $0.driver?.snapshotFinished(message.to, succeeded: succeeded) }
        }
        guard let peer = reach(message.to),
            let arrival = site.network.arrivals(
                from: own.volume.slot, to: peer.volume.slot, now: site.now, site.conditions,
                &site.coverage)
        else { return report(false) }
        site.require(
            !replaysInvitation(of: peer) && !peer.links.replaysInvitation(of: own), Self.rule,
            "\(own.status), and sends to: \(peer.status)")
        let isPost = [.snapshot, .beat].contains(message.kind) || !isConnected(to: message.to)
        let claim = isPost ? own.driver?.historyClaim : nil
        let isForeign = own.volume.timeline.excludes(peer.volume.timeline)
        let log = message.kind == .snapshot ? own.volume.log : nil
        let chain = own.volume.log.chain(at: message.index)
        site.schedule(after: arrival.first - site.now) {
            guard sender.driver != nil, sender.links.reach(message.to) === peer,
                isPost
                    ? peer.links.admits(sender, claim, isForeign: isForeign)
                    : sender.links.isConnected(to: message.to)
            else { return report(false) }
            if let log { peer.offeredLog = log }
            site.branches.check(message, with: chain, from: sender, to: peer)
            report((try? peer.links.receive(message, file, from: sender.volume)) != nil)
        }
    }

    private func receive(
        _ message: Message, _ file: OpenSnapshot<SimulatedStorage>?, from sender: Volume
    ) throws {
        guard message.kind != .beat else { return }
        if let file {
            let sink = try own.files.incoming.take(
                file.metadata, identity: file.identity, offset: 0)
            do {
                try file.bytes(file.sizeBytes, at: 0).withUnsafeBytes { try sink.append($0) }
                try sink.finish()
            } catch {
                sink.abandon()
                throw error
            }
        }
        if [.append, .heartbeat, .snapshot].contains(message.kind) {
            leaders[message.from, default: [:]][message.term] = sender
        }
        let receiver = own.volume
        site.trace.message(site.now) { "\(sender) → \(receiver)  \(message.summary)" }
        own.driver?.receive([message])
    }

    /// Makes one timeline of this member's and its leader's.
    func joinLeader() {
        guard let leader = leaders[own.engine.leader]?[own.engine.term] else { return }
        let (ours, theirs) = (own.volume.timeline, leader.timeline)
        guard ours.trunk !== theirs.trunk else { return }
        site.require(!ours.excludes(theirs), Self.rule, "\(leader) leads: \(own.status)")
        site.note("\(own.volume) joins \(leader)")
        let (kept, merged) = ours.hasCommits ? (ours, theirs) : (theirs, ours)
        kept.members.formUnion(merged.members)
        for volume in site.volumes where volume.timeline === merged { volume.timeline = kept }
    }
}
