import RaftModel

/// A leader's view of a member's log. Other roles only use `id` and `isVoter`.
///
///              ┌────────── accepted ──────────┐
///              │                              ▼
///     ┌──────────────┐                ┌──────────────┐
///     │ probe        │                │ replicate    │
///     │ one append   │                │ appends go   │
///     │ at a time    │ ◀── rejected, ─│ before the   │
///     └──────────────┘   unreachable  │ last answer  │
///       ▲          │                  └──────────────┘
///  reported        └─ its next entry ──┐      │
///       │             is gone          ▼      ▼
///       │                     ┌─────────────────┐
///       └─────────────────────│ snapshot: quiet │
///                             └─────────────────┘
struct Progress: Sendable {
    /// A member's answer in the current election.
    enum Vote: Sendable {
        case none
        case granted
        case rejected
    }

    let id: MemberID
    /// False for learners: they get the log but do not count for any quorum.
    var isVoter: Bool
    var vote = Vote.none

    /// The last index up to which its durable log equals the leader's.
    var match: UInt64 = 0
    /// The next entry to send.
    var next: UInt64 = 1
    var state = Raft.MemberStatus.Mode.probe
    /// In `probe`: an append is in flight. The next one waits for an append or heartbeat response.
    var isPaused = false
    /// In `snapshot`: the index of the snapshot, or 0 until the owner has chosen one.
    var pendingSnapshot: UInt64 = 0
    /// The member's state machine is damaged, and a snapshot is requested for it. Its log is
    /// intact, so appends continue.
    var needsState = false
    var inFlight = InflightWindow()
    /// In `probe`: the bytes that were sent from `next` on without an answer.
    private var probedBytes = 0
    /// The entry before `next` as of the last append. The log in memory may have lost its term.
    private(set) var lastSent = Raft.LogPosition(index: 0, term: 0)
    /// The owner is reading compacted entries for this member. See `Raft+CompactedEntries`.
    var isReading = false
    /// How many entries the next probe among compacted entries skips after a conflict.
    private var backoff: UInt64 = 0

    /// The member has responded since the last quorum check.
    var isRecentlyActive = false
    /// The member responded in the interval before the last quorum check.
    var wasActive = false
    /// The ticks since the member's last response to this leader; nil before the first.
    var silentTicks: Int?
    /// The commit index in the last append to the member.
    var commitSent: UInt64 = 0
    /// An append is due even without new entries. Its answer shows whether earlier ones were lost.
    var isAppendDue = false
    /// The next answer to a heartbeat checks for lost appends. Only the timer sets this, because
    /// reads cause far more heartbeats.
    var isLossCheckDue = false
    /// The last read round that the member confirmed.
    var readRound: UInt64 = 0
    /// A member that lost a part of its log does not vote until it has all entries up to this
    /// index. 0 if it lost none.
    var rejoinsAt: UInt64 = 0

    init(id: MemberID, isVoter: Bool) {
        self.id = id
        self.isVoter = isVoter
    }

    /// Resets everything for a new leader, which tries the newest entry first.
    mutating func reset(next: UInt64) {
        vote = .none
        match = 0
        self.next = next
        (isRecentlyActive, wasActive, silentTicks) = (false, false, nil)
        commitSent = 0
        (isAppendDue, isLossCheckDue) = (false, false)
        readRound = 0
        rejoinsAt = 0
        needsState = false
        (lastSent, isReading) = (Raft.LogPosition(index: 0, term: 0), false)
        become(.probe)
    }

    mutating func responded() { (isRecentlyActive, silentTicks) = (true, 0) }

    /// Limits the leader's commit index to the entries that the member is known to have. Otherwise
    /// it could commit a conflicting entry.
    func matchedCommit(_ commit: UInt64) -> UInt64 { min(match, commit) }

    mutating func becomeProbe() {
        // A snapshot that arrived counts as an acknowledgement of its index.
        let known = state == .snapshot ? max(match, pendingSnapshot) : match
        become(.probe)
        next = known + 1
    }

    /// Records that the member lost all entries after `index`.
    mutating func logEnds(at index: UInt64) {
        match = min(match, index)
        become(.probe)
        next = index + 1
    }

    mutating func becomeReplicate() {
        become(.replicate)
        next = match + 1
    }

    mutating func becomeSnapshot() { become(.snapshot) }

    private mutating func become(_ state: Raft.MemberStatus.Mode) {
        self.state = state
        isPaused = false
        pendingSnapshot = 0
        inFlight.removeAll()
        (probedBytes, backoff) = (0, 0)
    }

    /// Whether appends have to be empty until the member answers one.
    func isWindowFull(_ limits: InflightWindow.Limits) -> Bool {
        state == .probe ? probedBytes >= limits.probeBytes : inFlight.isFull(limits)
    }

    /// Whether the leader, whose log has this last and commit index, should send an append now.
    func wantsAppend(lastIndex: UInt64, commit: UInt64, limits: InflightWindow.Limits) -> Bool {
        let hasUpdate = next <= lastIndex || commitSent < commit || isAppendDue
        return switch state {
        case .probe: !isPaused && hasUpdate
        case .replicate: inFlight.isFull(limits) ? isAppendDue : hasUpdate
        case .snapshot: false
        }
    }

    /// Records an append whose entries have `bytes`.
    mutating func sent(_ append: Message, bytes: Int) {
        assert(state != .snapshot, "nothing is appended while a snapshot is on its way")
        commitSent = append.commit
        isAppendDue = false
        lastSent = Raft.LogPosition(index: append.index, term: append.logTerm)
        if state == .probe {
            isPaused = true
            probedBytes += bytes
        } else if let last = append.entries.last {
            lastSent = Raft.LogPosition(index: last.index, term: last.term)
            next = last.index + 1
            inFlight.add(lastIndex: last.index, bytes: bytes)
        }
    }

    /// Records an acknowledgement of everything up to `index`. Returns whether it was new.
    mutating func acknowledged(_ index: UInt64) -> Bool {
        next = max(next, index + 1)
        guard index > match else { return false }
        match = index
        isPaused = false
        return true
    }

    /// Handles the refusal of the append that followed `rejected`. The member's log can match up to
    /// `hint`.
    ///
    /// - Parameter backsOff: whether the entries before `rejected` are on disk only. Their terms
    ///   are unknown and each probe costs a read, so the steps back grow.
    mutating func refused(rejected: UInt64, hint: UInt64, backsOff: Bool) {
        guard rejected > match else { return }
        switch state {
        case .probe:
            guard next - 1 == rejected else { return }
            let skipped = backsOff ? min(backoff, rejected) : 0
            next = max(min(rejected - skipped, hint + 1), match + 1)
            if backsOff { backoff = min(skipped, 1 << 32) * 4 + 1 }
            (isPaused, probedBytes) = (false, 0)
        case .replicate: becomeProbe()
        case .snapshot: break
        }
    }
}
