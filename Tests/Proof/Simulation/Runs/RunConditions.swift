package import MemberEngine
import Platform
import Storage

/// The properties of network, disks, members and clients during a whole run.
///
/// They are drawn from the seed, within what the profile allows.
package struct RunConditions: Equatable, Sendable {
    // The network, with times in microseconds.
    package var lossPerMille = 0
    package var duplicatePerMille = 0
    package var delayMin = 100
    package var delayMax = 1000
    /// Whether messages between two members keep their order, as on one connection.
    package var keepsOrder = true
    package var answerLossPerMille = 0
    // Disks.
    package var syncMicroseconds = 500
    package var segmentBytes = 64 << 10
    /// The log's syncs do nothing. A test sets this to see the run fail.
    package var ignoresSyncs = false
    // Members.
    package var members = 3
    package var electionTicks = 10
    package var turnMicroseconds = 50
    package var snapshotEntries: UInt64 = 1000
    package var snapshotSlackBytes = 256 << 20
    package var snapshotFilesMax = 3
    package var catchUpEntries = 500
    package var trimLogBytes = 1 << 20
    package var flow = FlowLimits()
    /// The share of reads for followers that meet a rotten segment.
    package var rottenReadPercent = 0
    package var verifyEntries: UInt64 = 100
    package var historyEventsMax = 10_000
    package var expiryStepCount = 1000
    /// If not, each SYNC removes all keys that are due, as beside an older kvd.
    package var toleratesExpirySteps = true
    package var isStrictAboutMembers = false
    /// Whether the note of known kvd peers is lost at every crash. Older versions wrote none.
    package var forgetsKvds = false
    /// The share of member pairs that exchange snapshots in etcd's form.
    package var etcdSnapshotPercent = 0
    /// Whether members take each other for etcds until the faults end, and say only what etcd 2.3
    /// understands.
    package var speaksEtcd = false
    /// Whether the hosts' wall clocks begin equal. Otherwise they differ by minutes.
    package var hasEqualWalls = false

    // The v3 API.
    /// Until then one member is too old for v3.
    package var upgradeMilliseconds = 0
    package var v3QuotaBytes: Int?
    package var retentionMilliseconds: Int?
    package var checkpointMilliseconds: Int?
    package var writesPerCompaction = 20
    /// Auth is on in v2, and not in v3.
    package var hasV2Auth = false

    // The client port.
    /// Whether deferred tasks of the event loop wait for turns of the engine.
    package var hasBusyLoop = false
    package var streamBacklogBytes = 64 << 20

    // The import from etcd 3.
    /// Whether the data dirs come from a snapshot, and not from members that have run.
    package var isRestored = false
    /// Until then all members but the first run etcd.
    package var swapMilliseconds = 0

    /// `--wal-archive-retention`; nil keeps all files.
    package var archiveSeconds: Int?

    // Clients.
    /// If not, the keys of v2 stay unused.
    package var hasV2Clients = true
    package var clients = 6
    package var watchers = 3
    package var thinkMicroseconds = 20_000
    package var keys = 6
    package var readPercent = 40
    package var ttlPercent = 3
    package var timeoutMilliseconds = 3000

    /// The committed entries that a start leaves to the engine.
    var keptTailEntries: UInt64 { electionTicks == 5 ? 20 : 0 }

    var walOptions: WALOptions {
        var options = WALOptions()
        (options.segmentBytes, options.segmentFilesMax) = (segmentBytes, snapshotFilesMax)
        options.writesZerosAhead = false
        return options
    }

    var v3Duties: V3DutySettings {
        var duties = V3DutySettings()
        duties.quotaBytes = v3QuotaBytes
        duties.retention = retentionMilliseconds.map { .time(.milliseconds($0)) }
        duties.checkpointInterval = checkpointMilliseconds.map { .milliseconds($0) }
        return duties
    }

    package init() {}

    init(_ profile: Profile, _ random: inout SplitMix64) {
        members = random.pick(profile.members)
        electionTicks = random.pick([10, 10, 5, 3])
        turnMicroseconds = random.pick([1, 50, 500])
        clients = random.pick([3, 6, 12])
        keys = random.pick([1, 4, 10])
        readPercent = random.pick([20, 40, 70])
        thinkMicroseconds = random.pick([2000, 20_000, 50_000])
        timeoutMilliseconds = random.pick([500, 3000, 8000])
        delayMax = random.pick([300, 1000, 5000])
        syncMicroseconds = random.pick([50, 500, 3000])
        verifyEntries = random.pick([0, 16, 100])
        historyEventsMax = random.pick([100, 10_000])
        isStrictAboutMembers = random.chance(percent: 30)
        if profile.network { drawNetwork(&random) }
        if profile.snapshots { drawSnapshots(&random) }
        forgetsKvds = random.chance(percent: 30)
        // Only a kvd can restore a damaged one.
        let hasRot = profile.faults.contains { $0.kind == .rot }
        speaksEtcd = random.chance(percent: 20) && !hasRot
        hasEqualWalls = random.coin()
        if random.coin() { drawLimits(&random) }
        if profile.snapshots {
            // Followers must often need the disk, and often a snapshot.
            flow.cachedBytes = random.pick([0, 2000, 20_000])
            flow.catchUpSlackBytes = random.pick([-(1 << 20), -(1 << 20), 0, 1 << 20])
            rottenReadPercent = random.pick([0, 10, 50])
        }
        expiryStepCount = random.pick([1, 3, 1000, 1000])
        // Steps need more keys that are due together.
        if expiryStepCount < 1000 { ttlPercent = 30 }
        toleratesExpirySteps = random.chance(percent: 70)
        // Terms rise only in seconds, so the clients must leave the members the run's events.
        if profile.faults.contains(where: { $0.kind == .absence }) { thinkMicroseconds = 200_000 }
        if profile.hasPort { drawV3(&random) }
        for feature in profile.features { draw(feature, &random) }
    }

    private mutating func drawV3(_ random: inout SplitMix64) {
        // Leases need many virtual seconds, so the v2 clients must leave them the run's events.
        (clients, watchers, thinkMicroseconds, speaksEtcd) = (1, 1, 200_000, false)
        upgradeMilliseconds = random.pick([0, 0, 2500])
        v3QuotaBytes = random.pick([nil, nil, 6000])
        retentionMilliseconds = random.pick([nil, nil, 700])
        checkpointMilliseconds = random.pick([nil, 500])
        hasBusyLoop = random.coin()
    }

    private mutating func draw(_ feature: Profile.Feature, _ random: inout SplitMix64) {
        (upgradeMilliseconds, v3QuotaBytes) = (0, nil)
        switch feature {
        case .feeds:
            // The streams must be the only watchers, so that the last check can find none.
            (clients, watchers, thinkMicroseconds, ttlPercent) = (2, 0, 20_000, 30)
            streamBacklogBytes = random.pick([0, 64 << 20])
            writesPerCompaction = random.pick([20, 1000])
        case .auth:
            (hasV2Auth, hasBusyLoop) = (random.chance(percent: 15), false)
            hasV2Clients = hasV2Auth || random.chance(percent: 75)
        case .cancellations, .locks: break
        case .compares: expiryStepCount = random.pick([1, 3])
        case .space:
            (v3QuotaBytes, retentionMilliseconds) = (SpaceLimits.quotaBytes, nil)
            (snapshotEntries, snapshotSlackBytes, snapshotFilesMax) = (10, 32 << 10, 10)
            (segmentBytes, historyEventsMax) = (16 << 10, 20)
        case .ceiling: (etcdSnapshotPercent, snapshotEntries) = (0, 10)
        case .etcdImport:
            isRestored = random.chance(percent: 25)
            swapMilliseconds = members > 1 ? random.pick([0, 0, 4000]) : 0
        case .histories, .etcdPeers:
            archiveSeconds = random.pick([nil, 4, 15])
            (segmentBytes, delayMax) = (16 << 10, min(delayMax, 30_000))
        case .divergence: verifyEntries = random.pick([100, 1 << 30])
        }
    }

    /// An entry has about 100 bytes.
    private mutating func drawLimits(_ random: inout SplitMix64) {
        flow.queuedBytes = random.pick([1000, 1 << 20])
        flow.forwardedBytes = random.pick([300, 1 << 20])
        flow.backlogBytes = random.pick([600, 2000])
        flow.messageBytes = random.pick([500, 2000])
        flow.inFlightBytes = random.pick([1000, 10_000])
        flow.turnBytes = random.pick([100, 1000])
        flow.cachedBytes = random.pick([0, 2000, 1 << 20])
    }

    private mutating func drawNetwork(_ random: inout SplitMix64) {
        lossPerMille = random.pick([0, 5, 20, 100])
        duplicatePerMille = random.pick([0, 10, 100])
        delayMax = random.pick([300, 5000, 30_000, 200_000])
        keepsOrder = random.coin()
        answerLossPerMille = random.pick([0, 5, 30])
    }

    private mutating func drawSnapshots(_ random: inout SplitMix64) {
        snapshotEntries = random.pick([10, 50, 300])
        // So little that writes wait for snapshots.
        if snapshotEntries == 50 { snapshotSlackBytes = 2000 }
        snapshotFilesMax = random.pick([1, 2, 5])
        catchUpEntries = random.pick([0, 5, 50])
        trimLogBytes = random.pick([500, 5000, 1 << 20])
        segmentBytes = random.pick([16 << 10, 64 << 10, 256 << 10])
        historyEventsMax = random.pick([20, 100, 10_000])
        etcdSnapshotPercent = random.pick([0, 0, 30, 100])
    }

    /// These conditions with one thing made simpler in each, for `Shrinker`.
    var simplifications: [RunConditions] {
        var all: [RunConditions] = []
        func add(_ change: (inout RunConditions) -> Void) {
            var simpler = self
            change(&simpler)
            if simpler != self { all.append(simpler) }
        }
        add { ($0.lossPerMille, $0.duplicatePerMille, $0.answerLossPerMille) = (0, 0, 0) }
        add { $0.keepsOrder = true }
        add { $0.delayMax = min($0.delayMax, 300) }
        add { $0.watchers = 0 }
        add { $0.clients = min($0.clients, 3) }
        add { $0.verifyEntries = 0 }
        add { $0.ttlPercent = 0 }
        add { $0.expiryStepCount = 1000 }
        add { $0.forgetsKvds = false }
        add { $0.etcdSnapshotPercent = 0 }
        add { $0.speaksEtcd = false }
        add { $0.flow = FlowLimits() }
        add { $0.rottenReadPercent = 0 }
        add { $0.upgradeMilliseconds = 0 }
        add { ($0.v3QuotaBytes, $0.retentionMilliseconds) = (nil, nil) }
        add { $0.checkpointMilliseconds = nil }
        add { $0.hasBusyLoop = false }
        return all
    }
}
