import Cluster
import Platform
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// Reads files that the caller can do without, such as damaged or pruned ones. It remembers a read
/// error, because the same file could tell something else the next time.
struct RepeatedReads {
    /// The text of the last read that failed twice by a call to the disk.
    private(set) var failure: String?

    mutating func attempt<Value>(_ read: () throws(BackupError) -> Value?) -> Value? {
        do throws(BackupError) { return try read() } catch {
            guard error.failedCall != nil else { return nil }
        }
        do throws(BackupError) { return try read() } catch {
            if error.failedCall != nil { failure = error.problem }
            return nil
        }
    }

    mutating func header<IO>(of file: ArchiveFile, in folder: ArchiveFolder<IO>) -> SnapshotHeader?
    {
        attempt { () throws(BackupError) in try folder.header(file) }
    }

    mutating func open<IO>(_ log: ArchiveFile, in folder: ArchiveFolder<IO>) -> EntryReader<IO>? {
        attempt { () throws(BackupError) in try EntryReader(log, in: folder) }
    }

    /// Tries once, because it loads the whole snapshot.
    mutating func history<IO>(
        of snapshot: ArchiveFile, in folder: ArchiveFolder<IO>, within memory: MemoryCeiling
    ) -> ClusterHistory? {
        do throws(SnapshotLoadError) {
            return try LoadedSnapshot.read(
                folder.path(of: snapshot), storage: folder.storage, within: memory
            ).image.history
        } catch {
            if case .unreadable(let text, let cause?) = error, !cause.isMissing { failure = text }
            return nil
        }
    }
}
