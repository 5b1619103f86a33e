package import RaftModel

/// Followers that need entries which have left memory, if `readsCompactedEntries` is set.
///
///     Ready.entriesWanted ──▶ the owner reads its log ──▶ entriesRead         appends
///                                                     └─▶ entriesUnavailable  a snapshot
///
/// Compacted entries are committed and durable, so they cannot change during a read. The appends
/// are ordinary ones, and count for the member's window.
extension Raft {
    /// A request for compacted entries. The owner must answer each one.
    package struct EntriesWanted: Equatable, Sendable {
        package var member: MemberID
        /// The leader's term.
        package var term: UInt64
        /// The index of the first wanted entry.
        package var first: UInt64
        /// The last compacted entry. No later one is wanted.
        package var last: LogPosition
        /// One entry always fits.
        package var bytesMax: Int
    }

    private static let messagesPerRead = 4

    mutating func wantCompactedEntries(forMemberAt i: Int) {
        let member = members.all[i]
        guard configuration.readsCompactedEntries else {
            return wantSnapshot(forMemberAt: i, indexMin: log.offset)
        }
        guard !member.isReading else { return }
        // A read for a member that is down would be wasted.
        guard member.isRecentlyActive || member.wasActive else { return pause(memberAt: i) }
        let messages = member.state == .probe ? 1 : Self.messagesPerRead
        let room = configuration.inFlightBytesMax - member.inFlight.bytes
        members.all[i].isReading = true
        entriesWanted.append(
            EntriesWanted(
                member: member.id, term: term, first: member.next,
                last: LogPosition(index: log.offset, term: log.offsetTerm),
                bytesMax: min(room, messages * configuration.messageBytesMax)))
    }

    /// Sends the entries that the owner has read, as far as the member's window allows. Returns
    /// those that it sent.
    ///
    /// - Parameters:
    ///   - entries: consecutive, from `wanted.first` on.
    ///   - previousTerm: the term of the entry before them.
    @discardableResult
    package mutating func entriesRead(
        _ entries: [Entry], previousTerm: UInt64, for wanted: EntriesWanted
    ) -> ArraySlice<Entry> {
        precondition(entries.first?.index == wanted.first, "other entries were wanted")
        guard let i = endRead(wanted) else { return [] }
        var (start, previousTerm) = (0, previousTerm)
        while start < entries.count, !members.all[i].isWindowFull(windowLimits) {
            var (end, bytes) = (start + 1, entries[start].costBytes)
            while end < entries.count,
                bytes + entries[end].costBytes <= configuration.messageBytesMax
            {
                bytes += entries[end].costBytes
                end += 1
            }
            let part = Array(entries[start..<end])
            send(part, bytes: bytes, previousTerm: previousTerm, toMemberAt: i)
            (start, previousTerm) = (end, entries[end - 1].term)
            if members.all[i].state == .probe { break }
        }
        return entries[..<start]
    }

    /// The owner cannot read the entries, or prefers a snapshot.
    ///
    /// - Parameter isDamaged: the snapshot has to cover all entries that the owner tried to read.
    package mutating func entriesUnavailable(_ wanted: EntriesWanted, isDamaged: Bool) {
        guard let i = endRead(wanted) else { return }
        // A snapshot for a damaged state is on its way. Each heartbeat tries again.
        guard !members.all[i].needsState else { return pause(memberAt: i) }
        wantSnapshot(forMemberAt: i, indexMin: isDamaged ? wanted.last.index : wanted.first)
    }

    /// Returns the member's position, or nil if it does not need these entries any more.
    private mutating func endRead(_ wanted: EntriesWanted) -> Int? {
        guard role == .leader, term == wanted.term, let i = members.position(of: wanted.member)
        else { return nil }
        members.all[i].isReading = false
        return members.all[i].state != .snapshot && members.all[i].next == wanted.first ? i : nil
    }

    /// Sends the member no append before its next response.
    mutating func pause(memberAt i: Int) {
        if members.all[i].state == .replicate { members.all[i].becomeProbe() }
        members.all[i].isPaused = true
    }
}
