import RaftModel
package import Storage

/// Reads a log in one pass, and knows after each record how far its entries are committed.
///
/// A start verifies its whole log first. `--rejoin` and the tools use this instead, because they
/// need the entries before damage, or only the beginning of a large archive.
package struct CommittedLog {
    /// The reason why neither a record nor any after it can be used.
    package enum End {
        case damage
        /// The log goes on from a leader's snapshot, and lacks the entries up to it.
        case snapshot(index: UInt64)
        case misfit(WALError.Code)
    }

    package var replay: LogReplay
    /// The highest index that a hard state or a snapshot has shown to be committed.
    package private(set) var commit: UInt64 = 0

    package init(after snapshot: WALSnapshotRecord) { replay = LogReplay(from: snapshot) }

    /// Returns nil if the record continues the log.
    package mutating func take(_ record: LogRecord) -> End? {
        guard record.isIntact else { return .damage }
        let named = record.type == .snapshot ? try? WALSnapshotRecord.decode(record.data) : nil
        if let named, !replay.accountsFor(named) { return .snapshot(index: named.index) }
        if let code = replay.take(record.type, record.data) { return .misfit(code) }
        commit = max(commit, replay.hardState.commit, named?.index ?? 0)
        return nil
    }
}
