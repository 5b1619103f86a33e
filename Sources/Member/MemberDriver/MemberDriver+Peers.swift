import Cluster
import MemberEngine
import Logging
package import RaftModel
import StateMachine
import Storage
import StorageIO

/// The other members and their abilities. Features that etcd 2.3 does not have are used only while
/// every member is a kvd.
///
/// Each member tells what it is when it connects. The data dir stores this (`KnownKvdPeers`), so
/// that it stays known while a member is down and this one restarts. Otherwise a cluster of three
/// with one dead member would lose pre-votes, quorum checks and read rounds at the next restart.
///
/// If an etcd has replaced the member meanwhile, it tells so before anything else. Nothing that
/// etcd does not understand is sent to it before that.
extension MemberDriver {
    /// Records what `member` has told about itself. Must be called before any other message from
    /// that connection.
    package func learnt(_ abilities: PeerAbilities, of member: MemberID) {
        self.abilities[member] = abilities
        engine.setIsKvd(member, abilities.isKvd)
        engine.setOrdersProposals(member, abilities.ordersProposals)
        engine.setSupportsV3(
            member, abilities.supportsV3,
            byteNames: abilities.keepsByteNames || abilities.release != nil)
        engine.setToleratesExpirySteps(member, abilities.toleratesExpirySteps)
        if !abilities.isKvd, knownKvds.remove(member) != nil {
            log.warning(
                """
                member \(member) no longer runs kvd, or runs an older one: features that etcd 2.3 \
                does not have are off
                """)
        }
        updateFeatures()
    }

    var excludesMembers: Bool { !membersWithoutV3.isEmpty && engine.state.usesV3 }

    /// A member without the v3 API would skip etcd's v3 entries. As a leader it would replace the
    /// others' states by one without v3 data. So it gets no message, and none of its own counts.
    func isExcluded(_ member: MemberID) -> Bool { membersWithoutV3.contains(member) }

    private func updateExclusions() {
        let unable = abilities.filter { !(isBesideEtcd3 ? $1.canShareLog : $1.supportsV3) }.keys
        let known = exchange(&membersWithoutV3, with: Set(unable))
        guard excludesMembers else { return }
        let reason =
            isBesideEtcd3
            ? "no etcd \(EtcdRelease.supportedText), or an older kvd, and cannot share this log"
            : "an older kvd or an etcd 2, and cannot hold this cluster's v3 data"
        for member in membersWithoutV3.subtracting(known).subtracting(engine.membership.removed) {
            log.error("member \(member) is \(reason): it is excluded until it runs this kvd")
        }
    }

    /// Called while messages to `member` get lost.
    package func unreachable(_ member: MemberID) {
        engine.reportUnreachable(member)
        needsTurn()
    }

    /// Restores what the last run knew about the others.
    func restoreKnownKvds() {
        guard !knownKvds.isEmpty else { return }
        for member in knownKvds { engine.setIsKvd(member, true) }
        let ids = knownKvds.sorted().map { "\($0)" }.joined(separator: ", ")
        log.info("members last known to run kvd: \(ids)")
    }

    func peersChanged() {
        io.membersChanged(engine.membership.listed.filter { $0.id != ownID })
        updateFeatures()
        updateHistory()
    }

    private func updateFeatures() {
        let membership = engine.membership
        knownKvds.subtract(membership.removed)
        for member in membership.listed where member.id != ownID {
            if abilities[member.id]?.isKvd ?? false { knownKvds.insert(member.id) }
        }
        updateRelease()
        updateExclusions()
        let areKvd = membership.ids.allSatisfy { $0 == ownID || knownKvds.contains($0) }
        // A joining member does not know the others before it has the log.
        // An etcd 3 has the same features of Raft as a kvd.
        engine.setAllMembersAreKvd(
            (areKvd && !membership.ids.isEmpty) || engine.state.logMode.admitsEtcds)
        if knownKvds != notedKvds { noteKvds() }
    }

    private func noteKvds() {
        let before = notedKvds
        notedKvds = knownKvds
        let note = KnownKvdPeers(owner: files.identity, members: knownKvds)
        writeNote { directory throws(StorageError) in
            try directory.save(note)
        } then: { [weak self] error in
            guard let self, let error else { return }
            log.warning("\(files.directory.knownKvdPeersPath) could not be replaced: \(error)")
            // The next change of the members tries again.
            notedKvds = before
        }
    }
}
