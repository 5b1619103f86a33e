import BackupArchive
import Logging
import Platform
import Storage
import StorageIO
import Synchronization

/// A thread that gives the member's archived files of one kind to `--wal-archive-command`, in their
/// order. It repeats a file until the command succeeds.
final class ArchiveSender: Sendable {
    private struct Item: Sendable {
        let folder: ArchiveFolder<PosixStorage>
        let file: ArchiveFile

        var name: String { "\(folder.name)/\(file)" }
    }

    private struct Queue {
        var items: [Item] = []
        /// Whether the archive may have unsent files that are not in `items`.
        var needsListing = true
        /// The folders that the last listing saw. Another can be on a volume that has returned.
        var listed: Set<String> = []
        var waitingSince: Int64?
        var failure: String?
        var failureCount: UInt64 = 0
        var removesFiles = false
        var isStopping = false
    }

    private let kind: ArchiveFile.Kind
    private let archive: String
    private let owner: WALMetadata
    private let command: ArchiveCommand
    private let queue = SleepingLock(Queue())
    private let log = Logger(label: "archive")

    private static let itemsMax = 1000

    init(_ kind: ArchiveFile.Kind, in archive: String, of owner: WALMetadata, by: ArchiveCommand) {
        (self.kind, self.archive, self.owner, command) = (kind, archive, owner, by)
        WorkerThread(named: "kvd-send-\(kind.rawValue)") { [self] in run() }.detach()
    }

    var failure: String? { queue.withLock { $0.failure } }
    var failureCount: UInt64 { queue.withLock { $0.failureCount } }
    /// Whether the last command has removed its file from the archive.
    var removesFiles: Bool { queue.withLock { $0.removesFiles } }
    /// Monotonic nanoseconds since which the oldest unsent file has waited; nil if there is none.
    var waitingSince: Int64? { queue.withLock { $0.waitingSince } }
    /// Whether files wait for a command that works.
    var isSending: Bool { queue.withLock { $0.waitingSince != nil && $0.failure == nil } }

    /// Takes note of each new file, and sends it if it is of this kind.
    func send(_ file: ArchiveFile, in folder: ArchiveFolder<PosixStorage>) {
        queue.withLockAndWake { queue in
            if !queue.listed.contains(folder.name) { queue.needsListing = true }
            guard file.kind == kind else { return }
            queue.waitingSince = queue.waitingSince ?? MachineClock.monotonicNanoseconds
            if queue.items.count >= Self.itemsMax { queue.needsListing = true }
            if !queue.needsListing { queue.items.append(Item(folder: folder, file: file)) }
        }
    }

    func stop() {
        queue.withLockAndWake { $0.isStopping = true }
        command.stop()
    }

    private func run() {
        var pause = Duration.zero
        while hasWork() {
            do {
                try step()
                pause = .zero
                if queue.withLock({ $0.failure.take() }) != nil {
                    log.notice("--wal-archive-command works again")
                }
            } catch {
                report(error)
                pause = min(.seconds(10), max(.milliseconds(250), pause * 2))
                _ = queue.wait(upTo: pause, orElse: false) { $0.isStopping ? true : nil }
            }
        }
    }

    private func report(_ error: any Error) {
        let failure = error as? ArchiveCommand.Failure ?? .init(summary: "\(error)")
        let isFirst = queue.withLock { queue in
            queue.failureCount += 1
            return exchange(&queue.failure, with: failure.summary) == nil
                && !queue.isStopping
        }
        let detail = failure.detail.isEmpty ? "" : ": \(failure.detail)"
        if isFirst { log.error("\(failure.summary)\(detail). It will be retried") }
    }

    /// Waits. Returns false at the stop.
    private func hasWork() -> Bool {
        queue.wait(upTo: nil, orElse: false) { queue in
            queue.isStopping ? false : queue.needsListing || !queue.items.isEmpty ? true : nil
        }
    }

    private func step() throws {
        guard let item = queue.withLock({ $0.items.first }) else { return try list() }
        let path = item.folder.path(of: item.file)
        let original: PosixStorage.File
        do { original = try PosixStorage().open(path, for: .reading) } catch {
            guard error.isMissing else { throw error }
            // The directory is gone or was replaced.
            MachineClock.sleep(nanoseconds: 1_000_000_000)
            return queue.withLock { ($0.items, $0.needsListing) = ([], true) }
        }
        let bytes = try original.sizeBytes()
        let outcome = Result { try command.run(path: path, name: item.name, bytes: bytes) }
        let wasRemoved = try putBack(item, from: original, isSent: (try? outcome.get()) != nil)
        queue.withLock { $0.removesFiles = wasRemoved }
        try outcome.get()
        try item.folder.noteSent(item.file)
        queue.withLock { queue in
            queue.items.removeFirst()
            guard queue.items.isEmpty, !queue.needsListing else { return }
            queue.waitingSince = nil
        }
    }

    /// Retries, because `original` can be the only copy. A sent file holds the others up only for
    /// a while.
    private func putBack(
        _ item: Item, from original: PosixStorage.File, isSent: Bool
    ) throws(BackupError) -> Bool {
        let deadline = ContinuousClock.now + .seconds(10)
        while true {
            do { return try item.folder.putBack(item.file, from: original) } catch {
                report(error)
                guard !isSent || .now < deadline,
                    (try? PosixStorage().kind(of: item.folder.path)) != nil,
                    !queue.wait(upTo: .seconds(1), orElse: false, { $0.isStopping ? true : nil })
                else { throw error }
            }
        }
    }

    /// Finds the unsent files, also those of earlier runs.
    private func list() throws(BackupError) {
        // A file that comes during the listing causes another.
        queue.withLock { ($0.needsListing, $0.listed) = (false, []) }
        var (found, listed) = ([Item](), Set<String>())
        do throws(BackupError) {
            // The first round makes the directory.
            let exists = (try? PosixStorage().kind(of: archive)) != nil || waitingSince != nil
            let folders = exists ? try ArchiveFolder.all(in: archive, PosixStorage()) : []
            for folder in folders where folder.isOf(owner) && found.count <= Self.itemsMax {
                listed.insert(folder.name)
                let sent = folder.sent(kind)
                found += try folder.files().filter { $0.kind == kind && !sent.covers($0) }
                    .prefix(Self.itemsMax + 1).map { Item(folder: folder, file: $0) }
            }
        } catch {
            queue.withLock { ($0.items, $0.needsListing) = ([], true) }
            throw error
        }
        queue.withLock { queue in
            let isCut = found.count > Self.itemsMax
            (queue.items, queue.listed) = (found, listed)
            queue.needsListing = queue.needsListing || isCut
            let since = queue.waitingSince ?? MachineClock.monotonicNanoseconds
            if !found.isEmpty || !queue.needsListing {
                queue.waitingSince = found.isEmpty ? nil : since
            }
        }
    }
}
