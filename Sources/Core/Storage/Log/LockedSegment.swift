import StorageIO
import Synchronization

/// The newest segment of a log, open and locked. Every server that writes the log holds this lock:
/// etcd 2.x, etcd 3.x and kvd.
struct LockedSegment<IO: FileStorage>: Sendable {
    let name: WALSegmentName
    let file: IO.File

    /// Locks the newest segment. Returns nil if there is none.
    ///
    /// A running server moves its lock to each new segment. So this function lists the segments
    /// again after it has the lock.
    static func acquire(in directory: String, storage: IO) throws(StorageError) -> LockedSegment? {
        var held: LockedSegment?
        while true {
            let names = try LogReader<IO>.segments(in: directory, storage: storage).segments
            guard let newest = names.last else { return nil }
            if let held, held.name == newest { return held }
            let file = try storage.open("\(directory)/\(newest)", for: .updating)
            try file.lockExclusively()
            held = LockedSegment(name: newest, file: file)
        }
    }
}

/// Holds the lock of a log from the reservation of the data dir until `WAL` takes over.
final class LogLock<IO: FileStorage>: Sendable {
    private let held: Mutex<LockedSegment<IO>?>

    init(_ segment: LockedSegment<IO>?) { held = Mutex(segment) }

    var segment: LockedSegment<IO>? { held.withLock { $0 } }

    func hold(_ segment: LockedSegment<IO>?) { held.withLock { $0 = segment } }

    func release() { hold(nil) }
}
