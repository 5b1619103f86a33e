import Cluster
package import RaftModel
package import StateMachine
package import Storage
package import StorageIO

/// `member/mark`: an index that the member has applied.
///
/// Applied entries are durable. If a log loses its end together with the last sync marker, the log
/// itself does not show that anything is missing, but this file does.
///
/// A lower bound is enough for that, so the index is written only now and then, without a sync. The
/// bytes are those of a `CommitMark` with an empty boot id, which kvd 0.1 reads as a lower bound,
/// too.
package struct AppliedIndexFile<IO: FileStorage>: Sendable {
    private let path: String
    private let storage: IO
    private let member: MemberID

    package init(_ directory: DataDirectory<IO>, of member: MemberID) {
        (path, storage, self.member) = (directory.markPath, directory.storage, member)
    }

    /// Returns 0 if the file is missing or another member's.
    package func read() throws(StorageError) -> UInt64 {
        guard let found = try CommitMark.look(at: path, storage: storage), found.member == member
        else { return 0 }
        return found.values.commit
    }

    /// See `CommitMarkContents.lostIndex`.
    func lostIndex(logEndingAt lastIndex: UInt64) throws(StorageError) -> UInt64? {
        try CommitMark.look(at: path, storage: storage)?.lostIndex(
            of: member, logEndingAt: lastIndex)
    }

    package func write(_ index: UInt64) throws(StorageError) {
        let file = try storage.open(path, for: .creatingIfMissing)
        try file.write(CommitMark.file(applied: index, by: member), at: 0)
    }

    /// Syncs, because the old index is no lower bound any more.
    func reset() throws(StorageError) {
        try write(0)
        try storage.open(path, for: .updating).sync()
    }
}

extension CommitMarkContents {
    /// Returns the index that `member` had applied, if its log ends before it. Returns nil if the
    /// log is long enough, or if the mark is another member's.
    package func lostIndex(of member: MemberID, logEndingAt lastIndex: UInt64) -> UInt64? {
        member == self.member && values.commit > lastIndex ? values.commit : nil
    }
}

extension MemberState {
    /// Whether the next entry is committed, although the log of `member` does not say so.
    ///
    /// It is if the member has applied it. And the only voter commits an entry by saving it, and
    /// answers before its log says so. A conf change may end that.
    ///
    /// - Parameter mark: must be read before the log. A later one may belong to entries that have
    ///   replaced those that were read.
    package func knowsCommitted(
        _ entry: Entry, savedBy member: MemberID, mark: CommitMarkContents?
    ) -> Bool {
        if let mark, mark.member == member, entry.index <= mark.values.commit { return true }
        return entry.kind == .normal && membership.ids == [member]
    }
}
