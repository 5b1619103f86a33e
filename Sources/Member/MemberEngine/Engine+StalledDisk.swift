import Logging
import Raft
import RaftModel

/// A member whose sync outlasts an election timeout. It applies nothing meanwhile, so its store
/// gets stale while the others go on.
///
///     stalled   refuses reads, takes no entries; a leader hands over if the others' disks work
///     back      catches up as after a start, and answers reads again
extension Engine {
    package var isDiskStalled: Bool { raft.isDiskStalled }

    /// Called once a tick.
    func watchDisk() {
        // The log waits for space on a full disk, which is a state of its own.
        syncWatch.tick(
            isWaiting: raft.isWaitingForDisk && !isDiskFull, isOutrun: raft.isOutrunByQuorum)
        guard syncWatch.isStalled else { return endStall() }
        if !isDiskStalled { beginStall() }
        if syncWatch.shouldHandOver, !raft.isTransferring { leaveLeadership() }
        if !raft.isLeader { refuseQueuedWrites() }
    }

    func diskAnswered() {
        syncWatch.synced()
        endStall()
    }

    private func beginStall() {
        raft.isDiskStalled = true
        counters.diskStalls += 1
        serverLog.error(
            """
            the disk is stalled: a sync of the log outlasts the election timeout. This member \
            answers no reads and takes no entries until the sync ends; check the disk, and what \
            else uses it
            """)
        refuseWaitingReads(.diskStalled)
    }

    private func endStall() {
        guard isDiskStalled else { return }
        raft.isDiskStalled = false
        serverLog.notice("the disk answers again: this member catches up and serves")
        catchingUp = CatchingUp(startedAt: now)
        catchingUp.leaderChanged(hasLeader: raft.leader != .none, now: now)
        // The next question for the time also tells how far this member has to catch up.
        leaderTime.forget(now: now)
    }

    private func leaveLeadership() {
        serverLog.warning("giving up leadership, because the other members' disks work")
        if !raft.features.leaderTransfer || !handOverLeadership() { raft.stepDown() }
    }

    /// Queued writes are in no log, so their clients can safely turn to another member.
    private func refuseQueuedWrites() {
        for command in queue {
            if let owner = pending.take(command.id) { giveUp(owner, .diskStalled) }
        }
        queue.removeAll()
        isTimeAwaited = false
    }
}
