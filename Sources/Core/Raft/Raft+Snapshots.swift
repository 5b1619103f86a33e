public import RaftModel

/// Snapshots for followers that are too far behind (Raft paper, section 7), and compaction.
extension Raft {
    // MARK: On the leader

    mutating func wantSnapshot(forMemberAt i: Int, indexMin: UInt64) {
        // A member is sent one snapshot at a time.
        guard !members.all[i].needsState else { return }
        // A snapshot for a member that is down would be wasted. The member's next response resumes
        // the transfer.
        guard members.all[i].isRecentlyActive else { return pause(memberAt: i) }
        events.append(
            .snapshotNeeded(
                by: members.all[i].id, next: members.all[i].next, firstIndex: log.firstIndex))
        members.all[i].becomeSnapshot()
        snapshotsWanted.append(SnapshotWanted(member: members.all[i].id, indexMin: indexMin))
    }

    /// Returns the message that announces the owner's snapshot to a follower, or nil if the
    /// follower no longer needs one.
    ///
    /// `snapshot` must cover all compacted entries, unless it replaces a damaged state. Its data
    /// can be empty if the owner sends the state separately. A follower that lacks entries gets
    /// nothing else until `snapshotReported(for:succeeded:)`, or until it answers by itself.
    public mutating func sendSnapshot(_ snapshot: Snapshot, to member: MemberID) -> Message? {
        precondition(snapshot.metadata.index <= appliedIndex, "the snapshot is ahead of the state")
        guard let i = members.position(of: member), awaitsSnapshot(memberAt: i) else { return nil }
        if !members.all[i].needsState {
            precondition(
                snapshot.metadata.index >= log.offset || configuration.readsCompactedEntries,
                "the log begins after the snapshot")
            members.all[i].pendingSnapshot = snapshot.metadata.index
        }
        events.append(.snapshotSent(to: member, index: snapshot.metadata.index))
        var message = Message(.snapshot, to: member, from: id, term: term, snapshot: snapshot)
        message.isOnlyState = role != .leader
        return message
    }

    /// Whether the owner was asked for a snapshot, and has not reported on it.
    func awaitsSnapshot(memberAt i: Int) -> Bool {
        members.all[i].needsState || (role == .leader && members.all[i].state == .snapshot)
    }

    mutating func forgetWantedSnapshots() {
        snapshotsWanted.removeAll()
        for i in members.all.indices { members.all[i].needsState = false }
    }

    /// The owner reports whether a snapshot was delivered to `member`.
    public mutating func snapshotReported(for member: MemberID, succeeded: Bool) {
        guard let i = members.position(of: member), awaitsSnapshot(memberAt: i) else { return }
        events.append(.snapshotReported(for: member, succeeded: succeeded))
        guard !members.all[i].needsState else { return members.all[i].needsState = false }
        if !succeeded { members.all[i].pendingSnapshot = 0 }
        members.all[i].becomeProbe()
        // The next append or heartbeat response resumes replication.
        members.all[i].isPaused = true
    }

    // MARK: On the follower

    /// The snapshot that the next `Ready` brings, or nil. After `step(_:)` of a snapshot message,
    /// this tells whether Raft accepted the snapshot.
    public var snapshotToInstall: SnapshotMetadata? { snapshotToPersist?.metadata }

    /// Whether `step(_:)` of a snapshot message would replace the state.
    package func needsSnapshot(of message: Message) -> Bool {
        guard let metadata = message.snapshot?.metadata else { return false }
        guard !message.isOnlyState else { return canReplaceState(by: metadata) }
        guard message.term >= term else { return false }
        guard log.term(at: metadata.index) == metadata.term else {
            return metadata.index > commitIndex
        }
        return canReplaceState(by: metadata)
    }

    mutating func receiveSnapshot(_ message: Message) {
        guard let snapshot = message.snapshot, snapshot.metadata.index > 0,
            snapshot.metadata.index < .max, snapshot.metadata.term <= term
        else { return malformed(message) }
        let metadata = snapshot.metadata
        if canReplaceState(by: metadata) {
            replaceState(snapshot, from: message.from)
            return acknowledgeCommit(to: message.from)
        }
        if metadata.index <= commitIndex {
            events.append(
                .snapshotIgnored(index: metadata.index, commit: commitIndex, from: message.from))
            return acknowledgeCommit(to: message.from)
        }
        if log.term(at: metadata.index) == metadata.term {
            // The log has these entries already and only learns that they are committed.
            learnCommit(metadata.index, from: message.from)
            return acknowledgeCommit(to: message.from)
        }
        install(snapshot, from: message.from)
        acknowledge(log.lastIndex, to: message.from)
    }

    private mutating func install(_ snapshot: Snapshot, from sender: MemberID) {
        let metadata = snapshot.metadata
        precondition(metadata.index > commitIndex, "committed entries are never dropped")
        needsStateTransfer = false
        log.restart(after: metadata)
        durability.restarted()
        commitIndex = metadata.index
        handedOutIndex = metadata.index
        snapshotToPersist = snapshot
        members = Members(metadata.confState.members, next: metadata.index + 1)
        events.append(
            .snapshotInstalled(index: metadata.index, term: metadata.term, from: sender))
    }

    // MARK: Compaction

    /// Returns how far the log can be compacted if up to `entries` entries and `bytes` bytes at or
    /// before `index` stay for followers that are slightly behind.
    public func compactionIndex(
        behind index: UInt64, keepingEntries entries: Int, bytes: Int
    ) -> UInt64 {
        let last = min(index, log.lastIndex)
        let byCount = last - min(last, UInt64(max(0, entries)))
        return max(byCount, log.index(keeping: bytes, through: last))
    }

    /// The last entry that all voters and learners are known to have; nil on a follower.
    package var lowestMatchIndex: UInt64? {
        isLeader ? members.all.lazy.map(\.match).min() : nil
    }

    /// Removes the entries up to and including `index`, which a snapshot or the state machine
    /// covers.
    public mutating func compact(through index: UInt64) {
        precondition(index <= appliedIndex, "entry \(index) is not applied yet")
        log.compact(through: index)
    }
}
