import Cluster
import Logging
import MemberDriver
import MemberEngine
import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// An address of a `Site`. It starts the member of whichever volume is mounted.
final class Machine {
    let slot: Int
    unowned let site: Site
    /// The member that a first start or a restore makes here.
    let founder: Member
    private(set) var volume: Volume?
    private(set) var member: SiteMember?

    init(slot: Int, _ site: Site) {
        let usual = Host.member(inSlot: slot)
        let id = MemberID(peerURLs: usual.peerURLs, token: Cluster.defaultToken)
        founder = Member(id: id, peerURLs: usual.peerURLs, name: usual.name)
        (self.slot, self.site) = (slot, site)
    }

    var name: String { founder.name }
    var url: String { founder.peerURLs[0] }
    var clocks: Clocks { Clocks(monotonic: Simulation.second + site.now, wall: site.wall) }

    /// Sets the present volume aside, and soon starts on the new one.
    func mount(_ new: Volume?) {
        stop()
        volume = new
        start(after: site.random.around(200 * Simulation.millisecond))
    }

    func stop(losingPower: Bool = false) {
        guard let volume else { return }
        if let member = member.take() {
            site.note("\(volume) ends")
            member.end()
        }
        volume.storage.removeFaults()
        guard losingPower || volume.storage.isPoweredOff else {
            return volume.storage.killProcess()
        }
        site.coverage.count(volume.storage.isPoweredOff ? .powerLostInCall : .powerLost)
        volume.storage.crash()
    }

    func restartIfPoweredOff() { if volume?.storage.isPoweredOff == true { mount(volume) } }

    func start(after delay: Int64) {
        site.schedule(after: delay) { [self] in
            guard member == nil, let volume, !volume.isGone else { return }
            if !site.faultsAreOver, site.random.chance(percent: 10) {
                volume.storage.failPower(within: 120, &site.random)
            }
            do { try start(volume) } catch { refused(volume, error) }
        }
    }

    private func refused(_ volume: Volume, _ error: any Error) {
        site.note("\(volume) does not start: \(error)")
        guard !volume.storage.isPoweredOff else { return }
        site.require(volume.isIncomplete, "members start after a crash", "\(volume): \(error)")
        site.coverage.count(.incompleteDirRefused)
        volume.isGone = true
    }

    private func start(_ mounted: Volume) throws {
        let directory = try DataDirectory.open(Host.dataDirectory, storage: mounted.storage)
        var options = site.conditions.plainRecovery(clocks)
        options.forcesNewCluster = mounted.start == .forced
        options.directoryTag = site.random.next() | 1
        var origin = Flags(volume: mounted, site: site)
        let start = try MemberStart.run(directory, options, &origin)
        let group = GroupCommit(start.wal, start.vote)
        try group.begin()
        let engine = start.makeEngine(configuration(start.identity), clocks)
        let volume = mounted.start == .forced ? forked(mounted, engine, start.log) : mounted
        (self.volume, volume.isIncomplete) = (volume, false)
        site.note("\(volume) starts at \(start.log.lastIndex) in \(engine.state.history)")
        member = SiteMember(on: self, volume, start, engine, group)
        member?.begin()
    }

    /// Returns what a forced start has made of a volume.
    private func forked(_ old: Volume, _ engine: Engine, _ log: RecoveredLog) -> Volume {
        var keys = Keys(of: engine.state)
        for entry in log.entries where entry.index > engine.appliedIndex {
            keys.apply(Write(in: entry.data))
        }
        site.coverage.count(.clusterForced)
        return succeed(old, as: old.member, with: keys, at: log.lastIndex)
    }

    /// Returns the volume of a recovered or forced member, which has kept all of its writes.
    func succeed(_ old: Volume, as id: MemberID, with keys: Keys, at index: UInt64) -> Volume {
        site.require(
            old.timeline.isKept(through: old.durablyApplied, in: keys),
            "a survivor keeps its writes", "\(old) had entry \(old.durablyApplied), and has \(keys)"
        )
        old.isGone = true
        let timeline = Timeline(.alone, at: index, keys, parent: old.timeline)
        return Volume(old.storage, of: id, on: self, .prepared, in: timeline)
    }

    private func configuration(_ identity: WALMetadata) -> EngineConfiguration {
        site.conditions.plainConfiguration(
            of: identity.memberID, named: name, in: identity.clusterID, seed: site.random.next())
    }
}

/// The flags of a machine's unit, which stay the same for all histories.
private struct Flags: MemberOrigin {
    let volume: Volume
    let site: Site

    private var founders: [Member] { site.machines.map(\.founder).sorted { $0.id < $1.id } }

    func newMember() throws(RecoveryError) -> NewMember {
        if case .joining(let cluster) = volume.start {
            return NewMember(
                WALMetadata(memberID: volume.member, clusterID: cluster), isJoining: true)
        }
        let cluster = ClusterID(members: founders.map(\.id))
        return NewMember(WALMetadata(memberID: volume.member, clusterID: cluster), isJoining: false)
    }

    func firstMembers(of identity: WALMetadata) throws(RecoveryError) -> [Member] {
        site.require(
            volume.start == .founding, "a dir with data founds no empty cluster", "\(volume) does")
        return founders
    }

    static func failure(_ error: RecoveryError) -> RecoveryError { error }
}
