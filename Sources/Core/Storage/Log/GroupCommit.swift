import RaftModel
package import StorageIO

/// Saves groups of batches in the log, and their votes in the vote record.
///
/// `LogWriterLoop` and the simulator use it. It has no thread, no queue and no clock.
package final class GroupCommit<IO: FileStorage> {
    package struct Summary {
        package var entryCount = 0
        /// Bytes written to the log.
        package var bytes = 0
        /// Whether everything is durable. If not, it becomes durable with the next sync.
        package var isSynced = false
    }

    package let wal: WAL<IO>
    private var voteRecord: VoteRecord<IO>?

    package init(_ wal: WAL<IO>, _ voteRecord: VoteRecord<IO>?) {
        (self.wal, self.voteRecord) = (wal, voteRecord)
    }

    /// Brings the vote record up to date with the log, durably. Call it before the first group.
    ///
    /// The last vote is stored again, because its sync may have failed and left it only in the page
    /// cache.
    package func begin() throws(WALError) {
        if let last = voteRecord?.recalled { try store(last.term, last.vote) }
        try recordVote(wal.hardState)
    }

    /// Writes the batches as one, with one sync if any of them needs it.
    package func commit(_ batches: [LogBatch]) throws(WALError) -> Summary {
        var summary = Summary()
        var state: HardState?
        for batch in batches {
            try wal.append(hardState: batch.hardState, entries: batch.entries)
            if let snapshot = batch.snapshot { try wal.append(snapshot) }
            summary.entryCount += batch.entries.count
            summary.isSynced = summary.isSynced || batch.needsSync
            state = batch.hardState ?? state
        }
        summary.bytes = wal.bufferedBytes
        if let state { try recordVote(state) }
        if summary.isSynced { try wal.sync() } else { try wal.write() }
        return summary
    }

    /// Stores term and vote if they are newer than the recorded ones. This happens before the log's
    /// write, so the record is never older than the log.
    ///
    /// After a power failure between the two writes the record is newer than the log. It must then
    /// stay, or this member could vote twice.
    private func recordVote(_ state: HardState) throws(WALError) {
        guard let voteRecord, !state.isEmpty else { return }
        if let last = voteRecord.recalled {
            if last.term > state.term { return }
            if last.term == state.term, last.vote == state.vote || state.vote == .none { return }
        }
        try store(state.term, state.vote)
    }

    private func store(_ term: UInt64, _ vote: MemberID) throws(WALError) {
        try wal.attempt(waitingForSpace: true) { () throws(StorageError) -> Void in
            try voteRecord?.store(term: term, vote: vote)
        }
    }
}
