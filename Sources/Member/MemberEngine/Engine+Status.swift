package import Cluster
import Raft
package import RaftModel
import Platform
import StateMachine

/// The facts that the engine's owner and clients read. Nothing here changes the engine.
extension Engine {
    package var memberID: MemberID { configuration.member }
    package var clusterID: ClusterID { configuration.cluster }

    // MARK: Consensus

    package var leader: MemberID { raft.leader }
    package var isLeader: Bool { raft.isLeader }
    package var isHandingOver: Bool { raft.isTransferring }
    package var leadership: Leadership { leaders.leadership }
    package var term: UInt64 { raft.term }
    /// Whether the log is kvd's and has v3. The driver then excludes an etcd 2.3, so a member that
    /// has never connected need not keep Raft's features off.
    var excludesEtcd2: Bool { state.usesV3 && state.logMode == .own }

    /// With v3 or beside etcd 3, Raft's features do not tell, because they are always on.
    package var allMembersAreKvd: Bool {
        let admitsEtcds = state.logMode.admitsEtcds
        guard admitsEtcds || excludesEtcd2 else { return raft.features == .kvd }
        let members = admitsEtcds ? membership.listed : membership.members
        return members.allSatisfy { $0.id == memberID || isKvd($0.id) }
    }

    package func isKvd(_ member: MemberID) -> Bool { raft.isKvd(member) }

    /// Whether this leader has applied an entry of its own term. Only then does it know everything
    /// that earlier leaders committed.
    var isEstablishedLeader: Bool { raft.isLeader && state.appliedTerm == raft.term }

    /// Raft's state, for `/debug/vars`.
    package var raftStatus: RaftStatus {
        RaftStatus(
            id: configuration.member, term: raft.term, vote: raft.vote, commit: raft.commitIndex,
            leader: raft.leader, role: raft.role,
            progress: raft.isLeader ? raft.memberStatuses : [])
    }

    // MARK: Log and state

    package var firstLogIndex: UInt64 { raft.firstIndex }
    /// The last entry of the log in memory, durable or not.
    package var lastLogIndex: UInt64 { raft.lastIndex }
    package var lastLogTerm: UInt64 { raft.term(at: raft.lastIndex) ?? 0 }
    /// The size of the log in memory, and of its entries that are not applied.
    package var logBytes: Int { raft.logBytes }
    package var unappliedBytes: Int { raft.unappliedBytes }
    package var commitIndex: UInt64 { raft.commitIndex }
    package var appliedIndex: UInt64 { state.appliedIndex }
    /// The last entry that a restart would find applied. A leader's snapshot counts once the log
    /// names it durably.
    package var durablyAppliedIndex: UInt64 { raft.appliedIndex }
    /// The index of the newest durable snapshot, or 0.
    package var snapshotIndex: UInt64 { snapshots.index }
    /// See `Publication.allowsSnapshot`.
    package var mayTakeSnapshot: Bool { publication.allowsSnapshot(of: state) }
    /// A follower gets the newest snapshot if that replaces more bytes of the log than these.
    package var snapshotCostBytes: Int {
        let slack = min(configuration.flow.catchUpSlackBytes, configuration.snapshotLogBytes)
        return snapshots.stateBytes + slack
    }
    /// As of the last applied entry.
    package var membership: Membership { state.membership }
    package var clusterVersion: SemanticVersion? { state.clusterVersion }
    /// Changes when users, roles or the auth switch may have changed.
    package var authRevision: UInt64 { state.authRevision }
    package var isPublished: Bool { publication.isApplied }

    // MARK: Health

    /// Whether there is a leader, as far as this member knows, and this member still applies
    /// entries.
    package var isHealthy: Bool { raft.leader != .none && stopReason == nil && !isDiskStalled }
    package var isDiskFull: Bool { disk.isFull }
    package var isDiskStalled: Bool { raft.isDiskStalled }
    /// The store is being replaced by the leader's, because it is damaged or has made room for it.
    package var needsStateTransfer: Bool { raft.needsStateTransfer }
    /// Whether the log lost entries that are not restored yet.
    package var isRejoining: Bool { raft.isRejoining }
    /// No request is answered until the store is replaced.
    package var isDamaged: Bool { needsStateTransfer && !hasDroppedSoundKeys }

    // MARK: Memory

    /// A follower that is behind applies entries faster than its leader did. It pauses at its limit
    /// while a snapshot keeps old values, or those of a compaction are not freed yet.
    var waitsForMemory: Bool {
        memory.level == .exhausted && !isLeader
            && (snapshotDebt != nil || state.hasCompactedVersions)
    }

    /// Whether a committed entry waits for the next measurement. See `CostlyEntry`.
    package var awaitsMeasurement: Bool { costlyEntry.waits }

    /// The memory that a leader's state may take beside this member's own; nil without a limit.
    package var roomForSnapshot: Int? {
        memory.use.map {
            isTakingSnapshot ? 0 : $0.bytes(percent: MemoryLevel.exhaustedPercent) - $0.usedBytes
        }
    }

    /// The memory in which a member that is behind receives its largest entry. The log and the
    /// store need as much again.
    package var catchUpBufferBytes: Int { 3 * raft.largestMissedEntryBytes }

    /// Whether a new snapshot would be much smaller than the newest one.
    package var hasShrunkSinceSnapshot: Bool { snapshots.hasShrunk(to: state.keyBytes) }

    /// Whether a leader's snapshot has arrived, and has not replaced the state yet.
    package var isTakingSnapshot: Bool {
        raft.snapshotSender != .none || raft.snapshotToInstall != nil
    }

    /// Whether `receive(_:with:)` would accept the snapshot of this message.
    package func needsSnapshot(of message: Message) -> Bool { raft.needsSnapshot(of: message) }

    // MARK: Time

    /// The cluster's time in Unix nanoseconds, from which expirations are computed.
    package var clusterTime: Int64 { state.clusterTime(monotonic: now, wall: wallNow) }

    /// Added to expirations wherever clients see them: see `WallStamp`.
    package var wallOffset: Int64 { state.clock.wallOffset }

    /// How far this machine's wall clock is ahead of the time that clients are told, in
    /// nanoseconds; nil while the cluster's time is unknown.
    package var wallClockLead: Int64? { isTimeKnown ? wallNow &- clusterTime &- wallOffset : nil }

    /// The last jump of this machine's wall clock and its age, in nanoseconds.
    package var wallClockJump: (size: Int64, age: Int64)? {
        leaderClock.lastJump.map { ($0.nanoseconds, now - $0.at) }
    }

    /// Whether `clusterTime` is exact enough to compute an expiration.
    var isTimeKnown: Bool {
        guard raft.leader != .none, !leaders.mayBeDeposed(now: now) else { return false }
        guard state.logMode.release == nil else { return true }
        return (raft.isLeader ? state.clock.term : followerClock.knownTerm) == raft.term
    }

    var knownTime: Int64? { isTimeKnown ? clusterTime : nil }

    // MARK: Requests

    /// Writes that wait for their answer, and writes that are not proposed yet.
    package var pendingCount: Int { proposals.pendingCount }
    package var queuedCount: Int { proposals.queuedCount }
    package var queuedBytes: Int { proposals.queuedBytes }

    /// Whether no write, linearizable read or question waits for an answer.
    package var isIdle: Bool { pendingCount + reads.linearizableCount + v3.questionsCount == 0 }

    /// Whether plain reads can be answered from the store.
    ///
    /// After a start, the store must first have everything that was committed by then. Otherwise a
    /// client could see an older state than before (see `CatchingUp`). A member that hears no
    /// leader for two election timeouts answers from what it has, unless `mayLackWrites`.
    ///
    /// A member whose log lost entries answers nothing until it has them again, and one whose disk
    /// is stalled until the disk is back.
    package var isReadable: Bool { !isDiskStalled && standing != .behind }

    /// Whether the state is the cluster's present one, so that an archive can begin with it. That
    /// waits for the SYNC with the history's name, or two restores of one point would look alike.
    package var isCurrent: Bool {
        let awaitsName = mayNameHistory && state.logMode == .own && state.clock.term != term
        return standing == .caughtUp && isHealthy && commitIndex < appliedIndex + 10_000
            && !awaitsName
    }

    /// Whether `commitIndex` is the cluster's at this time. A member that is cut off stays
    /// current for up to two election timeouts.
    package var knowsCommitIndex: Bool { isCurrent && raft.isInTouch }

    /// Whether the state is whole and recent. Unlike `standing` it does not rely on the members.
    package var isComparable: Bool {
        !needsStateTransfer && !isTakingSnapshot && !isRejoining
            && appliedIndex >= state.importedIndex && catchingUp.isDone(applied: appliedIndex)
    }

    package var standing: Standing {
        guard !raft.needsStateTransfer, !state.lacksKeys, !raft.isRejoining, isMember,
            historyRefusal == nil
        else { return .behind }
        if catchingUp.isDone(applied: appliedIndex), isListed { return .caughtUp }
        let hasWaited = catchingUp.hasBeenAlone(for: 2 * timeouts.election, now: now)
        return hasWaited && !mayLackWrites ? .alone : .behind
    }

    /// Whether the log ends with writes that this member may have acknowledged before its start.
    /// Only a leader can tell whether they are committed.
    var mayLackWrites: Bool {
        appliedIndex < catchingUp.promisedIndex && !catchingUp.isDone(applied: appliedIndex)
    }

    /// This member has acknowledged no write after this index.
    package var acknowledgedIndex: UInt64 { max(commitIndex, catchingUp.promisedIndex) }

    /// Whether the list of members has this member's name and client URLs. Clients that take their
    /// endpoints from that list would otherwise lose the member that they are talking to.
    private var isListed: Bool {
        // A full disk must not keep reads waiting for the publication.
        guard !isPublished, !isDiskFull else { return true }
        let (own, attributes) = (membership.enrolled(memberID), configuration.attributes)
        return own?.name == attributes.name && own?.clientURLs == attributes.clientURLs
    }

    /// Why reads cannot even wait now, or nil.
    var refusalOfReads: Refusal? {
        if stopReason != nil { return .stopped }
        if isDamaged { return .stateIsVoid }
        if let historyRefusal { return historyRefusal }
        return isDiskStalled ? .diskStalled : nil
    }

    /// Whether plain reads can be answered, from a store that has reached `storeIndex`.
    package func isReadable(at storeIndex: UInt64) -> Bool {
        state.storeIndex >= storeIndex && isReadable
    }

    /// The store's index if plain reads wait and can be answered, else nil.
    var indexForDelayedReads: UInt64? { reads.hasDelayed && isReadable ? state.storeIndex : nil }

    /// Why clients' commands and conf changes are refused now, or nil.
    var refusalOfProposals: Refusal? {
        if stopReason != nil { return .stopped }
        if isDiskFull { return .diskFull }
        // A leader's clients wait, because no other member could take their writes.
        if isDiskStalled, !raft.isLeader { return .diskStalled }
        if isDamaged { return .stateIsVoid }
        if let historyRefusal { return historyRefusal }
        if state.lacksKeys { return .loadingSnapshot }
        guard pendingCount < configuration.pendingMax else {
            return .tooManyRequests(limit: configuration.pendingMax)
        }
        return nil
    }

    /// A time-out with its likely cause.
    var timeoutRefusal: Refusal {
        if isDiskStalled { return .timedOutDiskStalled }
        return leaders.wasLostRecently(now: now) ? .timedOutLeaderLost : .timedOut
    }
}
