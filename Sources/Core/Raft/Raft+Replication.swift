public import RaftModel

/// The leader's side of the log (Raft paper, sections 5.3 and 5.4.2).
extension Raft {
    var windowLimits: InflightWindow.Limits {
        InflightWindow.Limits(
            messages: configuration.inFlightMessagesMax, bytes: configuration.inFlightBytesMax,
            probeBytes: configuration.messageBytesMax)
    }

    // MARK: Sending

    mutating func sendAppends() {
        let limits = windowLimits
        for i in members.all.indices where members.all[i].id != id {
            if holdsAppend(toMemberAt: i) { continue }
            while members.all[i].wantsAppend(
                lastIndex: log.lastIndex, commit: commitIndex, limits: limits)
            {
                guard sendAppend(toMemberAt: i) else { break }
            }
        }
    }

    private mutating func holdsAppend(toMemberAt i: Int) -> Bool {
        guard let hold = holdInForce,
            hold.delaysAppend(to: members.all[i], lastIndex: lastIndex, durableIndex: durableIndex)
        else { return false }
        if members.all[i].next <= lastIndex || members.all[i].commitSent < commitIndex {
            isHoldingBack = true
        }
        return true
    }

    /// Sends the next entries to a member, or requests them or a snapshot from the owner. Returns
    /// whether it sent an append.
    private mutating func sendAppend(toMemberAt i: Int) -> Bool {
        let (next, lastSent) = (members.all[i].next, members.all[i].lastSent)
        precondition(next > 0 && next <= log.lastIndex + 1, "next \(next) is beyond the log")
        if members.all[i].isWindowFull(windowLimits), lastSent.index == next - 1 {
            // The answer frees the window, or shows that appends were lost.
            send([], bytes: 0, previousTerm: lastSent.term, toMemberAt: i)
            return true
        }
        guard let previousTerm = log.term(at: next - 1) else {
            wantCompactedEntries(forMemberAt: i)
            return false
        }
        let (entries, bytes) = log.slice(
            from: next, through: log.lastIndex, bytesMax: configuration.messageBytesMax)
        send(entries, bytes: bytes, previousTerm: previousTerm, toMemberAt: i)
        return true
    }

    /// Sends entries that begin at the member's `next`.
    mutating func send(_ entries: [Entry], bytes: Int, previousTerm: UInt64, toMemberAt i: Int) {
        var append = Message(
            .append, to: members.all[i].id, from: id, term: term, logTerm: previousTerm,
            index: members.all[i].next - 1, entries: entries, commit: commitIndex)
        if members.all[i].state == .probe { addFingerprint(to: &append) }
        members.all[i].sent(append, bytes: bytes)
        outbox.append(append)
    }

    /// Each heartbeat carries the last read round, which makes up for lost ones.
    mutating func sendHeartbeats() {
        let context = reads.lastOpened > 0 ? Self.bytes(of: reads.lastOpened) : []
        for i in members.all.indices where members.all[i].id != id {
            let commit = members.all[i].matchedCommit(commitIndex)
            outbox.append(
                Message(
                    .heartbeat, to: members.all[i].id, from: id, term: term, commit: commit,
                    context: understandsReads(members.all[i].id) ? context : []))
        }
    }

    // MARK: Responses

    mutating func receiveAppendResponse(_ message: Message) {
        guard role == .leader, let i = members.position(of: message.from) else { return }
        members.all[i].responded()
        guard !message.reject else { return receiveRefusal(message, ofMemberAt: i) }
        guard message.index <= log.lastIndex else { return malformed(message) }
        let isNewMatch = members.all[i].acknowledged(message.index)
        switch members.all[i].state {
        case .probe:
            if message.index >= members.all[i].match { members.all[i].becomeReplicate() }
        case .snapshot:
            // The log reaches back far enough to continue from here.
            let (match, pending) = (members.all[i].match, members.all[i].pendingSnapshot)
            let continuesOnDisk = configuration.readsCompactedEntries && pending > 0
            if match >= log.offset || (continuesOnDisk && match >= pending) {
                members.all[i].becomeReplicate()
            }
        case .replicate:
            members.all[i].inFlight.free(through: message.index)
        }
        if isNewMatch { advanceCommit() }
        handOverIfCaughtUp(memberAt: i)
    }

    /// The member lacks the entry before those that were sent, or has a different one.
    private mutating func receiveRefusal(_ message: Message, ofMemberAt i: Int) {
        guard message.index <= log.lastIndex else { return malformed(message) }
        var hint = min(message.rejectHint, message.index)
        let isOnDisk = configuration.readsCompactedEntries && hint <= log.offset
        if message.logTerm > 0, !isOnDisk {
            // A kvd adds the term at its hint. Entries of later terms cannot match its log.
            hint = log.lastIndex(ofTermUpTo: message.logTerm, atOrBefore: hint)
        }
        members.all[i].refused(rejected: message.index, hint: hint, backsOff: isOnDisk)
    }

    mutating func receiveHeartbeatResponse(_ message: Message) {
        guard role == .leader, let i = members.position(of: message.from) else { return }
        members.all[i].responded()
        members.all[i].isPaused = false
        // A member whose disk is slow answers heartbeats too, so the answer frees no window.
        let isCheckDue = exchange(&members.all[i].isLossCheckDue, with: false)
        if isCheckDue, members.all[i].match < log.lastIndex { members.all[i].isAppendDue = true }
        confirmReads(message, byMemberAt: i)
    }

    /// The owner reports that messages to `member` may have been lost.
    public mutating func unreachable(_ member: MemberID) {
        guard role == .leader, let i = members.position(of: member), member != id else { return }
        if members.all[i].state == .replicate { members.all[i].becomeProbe() }
    }

    // MARK: Commitment

    /// Commits the highest entry that a quorum has, if it is of this leader's term. An earlier
    /// leader's entry can still be overwritten although a majority has it (Raft paper, figure 8).
    mutating func advanceCommit() {
        precondition(role == .leader)
        let index = members.quorumValue { $0.match }
        guard index > commitIndex, log.term(at: index) == term else { return }
        precondition(index <= log.lastIndex, "a quorum has more than the leader")
        uncommittedBytes -= log.bytes(from: commitIndex + 1, through: index)
        assert(uncommittedBytes >= 0)
        commitIndex = index
    }
}

extension Raft {
    /// A leader's view of a member, for statistics.
    public struct MemberStatus: Equatable, Sendable {
        public enum Mode: Sendable {
            case probe
            case replicate
            case snapshot
        }

        public var id: MemberID
        public var isVoter: Bool
        public var match: UInt64
        public var next: UInt64
        public var mode: Mode
        /// Unanswered appends.
        public var inFlightCount: Int
        public var isRecentlyActive: Bool
    }

    /// Sorted by id. Fields other than the membership are meaningful only on a leader.
    public var memberStatuses: [MemberStatus] {
        members.all.map { member in
            MemberStatus(
                id: member.id, isVoter: member.isVoter, match: member.match, next: member.next,
                mode: member.state, inFlightCount: member.inFlight.count,
                isRecentlyActive: member.isRecentlyActive)
        }
    }
}
