import Logging
import Raft

/// Takes a member out of the way while its disk is full or stalled.
///
///     full      refuses writes and hands over leadership; goes on reading, watching, and storing
///               other members' entries while its reserve lasts
///     stalled   a sync outlasts an election timeout, so the store gets stale. Refuses reads and
///               takes no entries; a leader hands over if the others' disks work
struct DiskHealth {
    enum Change {
        case stalled
        /// The member has to catch up as after a start.
        case recovered
    }

    private let log: Logger
    private var syncs: SyncWatch
    /// The log waits for space on a full disk, which is no stall.
    private var fullSyncs: SyncWatch
    /// Its successor may be unable to campaign, so a leader tries one transfer.
    private var hasTriedTransfer = false
    private(set) var isFull = false

    init(_ configuration: EngineConfiguration) {
        log = configuration.serverLog
        syncs = SyncWatch(
            electionTicks: configuration.electionTicks,
            tickNanoseconds: Timeouts(configuration).heartbeat)
        fullSyncs = syncs
    }

    mutating func became(full isFull: Bool, _ raft: inout Raft) {
        guard isFull != self.isFull else { return }
        (self.isFull, raft.isDiskFull) = (isFull, isFull)
        guard isFull else { return log.notice("the disk has space again: writes are accepted") }
        log.error(
            """
            no space left on the disk: writes are refused until space is freed; reads and watches \
            continue
            """)
        _ = raft.handOver(log: log)
    }

    mutating func tick(_ raft: inout Raft) -> Change? {
        syncs.tick(isWaiting: raft.isWaitingForDisk && !isFull, isOutrun: raft.isOutrunByQuorum)
        fullSyncs.tick(isWaiting: raft.isWaitingForDisk && isFull, isOutrun: raft.isOutrunByQuorum)
        let change = update(&raft)
        if !raft.isLeader || !(syncs.isStalled || fullSyncs.isStalled) { hasTriedTransfer = false }
        if syncs.shouldHandOver || fullSyncs.shouldHandOver, !raft.isTransferring { resign(&raft) }
        return change
    }

    private mutating func resign(_ raft: inout Raft) {
        log.warning("giving up leadership, because the other members' disks work")
        let mayTransfer = !exchange(&hasTriedTransfer, with: true) && raft.features.leaderTransfer
        if !mayTransfer || !raft.handOver(log: log) { raft.stepDown() }
    }

    mutating func synced(_ raft: inout Raft) -> Change? {
        syncs.synced()
        fullSyncs.synced()
        return update(&raft)
    }

    private func update(_ raft: inout Raft) -> Change? {
        guard syncs.isStalled != raft.isDiskStalled else { return nil }
        raft.isDiskStalled = syncs.isStalled
        guard syncs.isStalled else {
            if !isFull { log.notice("the disk has recovered: this member catches up and serves") }
            return .recovered
        }
        log.error(
            """
            the disk is stalled: a sync of the log exceeds the election timeout. This member \
            serves no reads and accepts no entries until the sync completes; check the disk, and \
            what else uses it
            """)
        return .stalled
    }
}
