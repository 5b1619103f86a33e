import Platform
public import StorageIO

/// A durable snapshot file.
public struct SnapshotFile: Equatable, Sendable {
    public var name: SnapshotName
    public var path: String
    public var fileBytes: Int
    public var stateBytes: UInt64
}

/// Writes a snapshot file. Not thread-safe.
///
/// The file has a temporary name until it is durable. So a file with a snapshot's name is always
/// complete.
public final class SnapshotWriter<IO: FileStorage> {
    private let storage: IO
    private let directory: String
    private let header: SnapshotHeader
    private let pace: WritePace
    private let encoder: SnapshotEncoder
    private let file: IO.File
    private let temporaryPath: String
    private var buffer: [UInt8] = []
    private var writtenBytes = 0
    private var syncedBytes = 0
    /// The time and the size from which the pace counts.
    private var paceBase = (at: MachineClock.monotonicNanoseconds, bytes: 0)
    /// Suspends the pace: the writer does not pause, and syncs less often.
    package var isHurried = false
    private var isOver = false

    init(
        _ header: SnapshotHeader, directory: String, storage: IO, pace: WritePace
    ) throws(SnapshotError) {
        self.storage = storage
        self.directory = directory
        self.header = header
        self.pace = pace
        encoder = SnapshotEncoder(header)
        let path = "\(directory)/\(header.name).tmp"
        temporaryPath = path
        file = try SnapshotError.catching(path) { () throws(StorageError) in
            try storage.open(path, for: .replacing)
        }
        buffer.reserveCapacity(SnapshotFormat.pieceBytes + LZ4Frame.blockBytes * 2)
        try encoder.start { bytes throws(SnapshotError) in try appendEncoded(bytes) }
        try checkEncoder()
    }

    public func append(_ state: UnsafeRawBufferPointer) throws(SnapshotError) {
        precondition(!isOver)
        try encoder.append(state) { bytes throws(SnapshotError) in try appendEncoded(bytes) }
        try checkEncoder()
    }

    /// Completes the file, and makes it durable under its final name.
    public func finish() throws(SnapshotError) -> SnapshotFile {
        try seal()
        return try publish()
    }

    /// Completes the file, and makes it durable under its temporary name.
    package func seal() throws(SnapshotError) {
        precondition(!isOver)
        try encoder.finish { bytes throws(SnapshotError) in try appendEncoded(bytes) }
        try checkEncoder()
        try flush(mustSync: true)
    }

    /// Reads the sealed file.
    package func reader() throws(SnapshotError) -> SnapshotReader<IO> {
        try SnapshotReader(temporaryPath, storage: storage)
    }

    /// Gives the sealed file its final name.
    package func publish() throws(SnapshotError) -> SnapshotFile {
        precondition(!isOver)
        let path = "\(directory)/\(header.name)"
        try SnapshotError.catching(path) { () throws(StorageError) in
            try storage.rename(temporaryPath, to: path)
            try storage.syncDirectory(directory)
        }
        isOver = true
        return SnapshotFile(
            name: header.name, path: path, fileBytes: writtenBytes,
            stateBytes: encoder.stateBytes)
    }

    /// Removes the unfinished file. Has no effect after `finish`.
    public func abandon() {
        guard !isOver else { return }
        isOver = true
        // A file that remains is removed at the next start.
        try? storage.remove(temporaryPath)
    }

    private func checkEncoder() throws(SnapshotError) {
        if let error = encoder.failure { throw SnapshotError(.storage(error), file: temporaryPath) }
    }

    private func appendEncoded(_ bytes: UnsafeRawBufferPointer) throws(SnapshotError) {
        buffer.append(contentsOf: bytes)
        guard buffer.count >= SnapshotFormat.pieceBytes else { return }
        // Even in a hurry, one sync of the whole file would stall the log's syncs.
        let isSyncDue = !isHurried || writtenBytes - syncedBytes >= 8 * SnapshotFormat.pieceBytes
        try flush(mustSync: pace != .unlimited && isSyncDue)
    }

    private func flush(mustSync: Bool) throws(SnapshotError) {
        try SnapshotError.catching(temporaryPath) { () throws(StorageError) in
            try file.write(buffer, at: writtenBytes)
            if mustSync { try file.sync() }
        }
        writtenBytes += buffer.count
        buffer.removeAll(keepingCapacity: true)
        if mustSync { syncedBytes = writtenBytes }
        let now = MachineClock.monotonicNanoseconds
        if isHurried { paceBase = (now, writtenBytes) }
        let pause = pace.pause(after: writtenBytes - paceBase.bytes, elapsed: now - paceBase.at)
        if pause > 0 { MachineClock.sleep(nanoseconds: pause) }
    }
}
