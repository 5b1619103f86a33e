package import Storage
package import StorageIO

/// The order of a member's archiving, for the server and the simulator. One thread uses it.
///
///     let state = rounds.wantsSnapshot ? ArchivedState(image, mark.header) : nil
///     if let job = try rounds.run(to: mark, state, report) {
///         rounds.finish(job, bytes: try? job.write())    // `write` may run on another thread
///     }
///
/// The first mark, and each one with a state, must be the cluster's present state.
package final class ArchiveRounds<IO: FileStorage> {
    package enum Event {
        case wrote(ArchiveFile, in: ArchiveFolder<IO>)
        /// The archive goes on with a new snapshot.
        case gap(reason: String)
        case pruned(fileCount: Int)
        case notPruned(BackupError)
    }

    /// A snapshot that the log need not wait for.
    package struct SnapshotJob: Sendable {
        package let folder: ArchiveFolder<IO>
        package let file: ArchiveFile
        package let state: ArchivedState

        /// Returns the size of the file.
        package func write() throws(BackupError) -> Int { try folder.write(file, state.next) }
    }

    /// A restart continues a folder only if the log still has so many of its last entries.
    package static var comparedCount: UInt64 { 16 }
    private static var day: Int64 { 86_400_000_000_000 }

    /// The last mark that the archive has.
    package private(set) var archived: ArchiveMark?
    /// Whether the next round should bring its state.
    package private(set) var wantsSnapshot = true
    /// Each round finds a gap again until a snapshot follows it.
    private var lastGap: String?
    private var firstPrunedAt: Int64?

    let writer: ArchiveWriter<IO>
    private let retention: (age: Int64, policy: ArchiveRetention<IO>)?
    private var historyNumber: UInt64 = 0
    private var prunedAt: Int64 = 0
    private var isWritingSnapshot = false
    /// The command's target may be another one than before the start, and then has no snapshot.
    private var owesSnapshot: Bool

    /// - Parameters:
    ///   - retention: in nanoseconds; nil keeps all files.
    ///   - isSent: whether a command sends the files away. They stay until it has.
    package init(
        _ archive: String, walPath: String, of owner: WALMetadata, retention: Int64? = nil,
        isSent: Bool = false, storage: IO
    ) {
        writer = ArchiveWriter(archive, walPath: walPath, of: owner, isSent: isSent, storage)
        let policy = ArchiveRetention(
            archive: archive, owner: owner, keepsUnsent: isSent, storage: storage)
        (self.retention, owesSnapshot) = (retention.map { ($0, policy) }, isSent)
    }

    /// The end of a folder that has vanished. Its volume may return, and need the log from there.
    package var vanishedIndex: UInt64? { writer.vanished?.index }

    /// Archives the log up to the mark, and removes old files. Returns a snapshot that is due.
    package func run(
        to mark: ArchiveMark, _ state: ArchivedState?, _ report: (Event) -> Void = { _ in }
    ) throws(BackupError) -> SnapshotJob? {
        if exchange(&historyNumber, with: mark.historyNumber) != mark.historyNumber {
            writer.abandonFolder()
        }
        var (hasFailed, job) = (true, SnapshotJob?.none)
        // A round that fails on a full volume needs the retention most. A job does not wait for
        // it, because its state would count as stalled.
        defer { if job == nil { prune(at: mark, isUrgent: hasFailed, report) } }
        let isArchived = try archive(through: mark, state, report)
        hasFailed = false
        guard isArchived else { return nil }
        archived = mark
        let ageMax = max(1, min(Self.day, (retention?.age ?? .max) / 2))
        let isDue =
            owesSnapshot || writer.wantsSnapshot(now: mark.snapshotFile.end.time, ageMax: ageMax)
        wantsSnapshot = isDue && !isWritingSnapshot
        guard wantsSnapshot, let state, let folder = writer.folder else {
            return nil
        }
        (isWritingSnapshot, wantsSnapshot) = (true, false)
        job = SnapshotJob(folder: folder, file: mark.snapshotFile, state: state)
        return job
    }

    /// - Parameter bytes: the result of `SnapshotJob.write`; nil if it failed.
    package func finish(_ job: SnapshotJob, bytes: Int?, _ report: (Event) -> Void = { _ in }) {
        assert(isWritingSnapshot, "each job is finished once")
        (isWritingSnapshot, wantsSnapshot) = (false, wantsSnapshot || bytes == nil)
        if let bytes {
            owesSnapshot = false
            writer.noteSnapshot(job.file, bytes: bytes)
        } else {
            prunedAt = 0
        }
        if let archived { prune(at: archived, isUrgent: false, report) }
    }

    /// Returns false if the archive waits for a state.
    private func archive(
        through mark: ArchiveMark, _ state: ArchivedState?, _ report: (Event) -> Void
    ) throws(BackupError) -> Bool {
        func wrote(_ file: ArchiveFile) {
            if let folder = writer.folder { report(.wrote(file, in: folder)) }
        }
        switch try writer.append(through: mark) {
        case .wrote(let file): wrote(file)
        case .unchanged: break
        case .needsSnapshot(let reason):
            if let reason, exchange(&lastGap, with: reason) != reason {
                report(.gap(reason: reason))
            }
            wantsSnapshot = true
            guard let state else { return false }
            wrote(try writer.begin(at: mark, state.next))
            owesSnapshot = false
            if case .wrote(let label) = try writer.append(through: mark) { wrote(label) }
        }
        return true
    }

    private func prune(at mark: ArchiveMark, isUrgent: Bool, _ report: (Event) -> Void) {
        guard let (age, policy) = retention else { return }
        let now = mark.header.createdAt
        let pause = min(isUrgent ? 10_000_000_000 : Self.day / 24, age / 4)
        guard abs(now - prunedAt) >= pause else { return }
        (prunedAt, firstPrunedAt) = (now, firstPrunedAt ?? now)
        do throws(BackupError) {
            let count = try policy.prune(
                before: now - age - min(now, mark.clockLead), now: now, since: firstPrunedAt ?? now,
                of: mark.history, writing: writer.folder?.name)
            if count > 0 { report(.pruned(fileCount: count)) }
        } catch {
            report(.notPruned(error))
        }
    }
}
