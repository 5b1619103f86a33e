import StateMachine
import StateRecovery
import Storage
import StorageIO

/// Writes a state into a snapshot file of any name.
enum SnapshotFileWriter {
    private static let pieceBytes = 1 << 20

    /// Writes the file and returns its size. It has a temporary name until it is durable, and
    /// replaces no other file.
    static func write(
        _ image: StateImage, _ header: SnapshotHeader, to path: String, storage: some FileStorage,
        _ progress: Progress
    ) throws(DumpError) -> Int {
        progress.begin("writing \(path)", totalBytes: 0)
        do throws(StorageError) {
            guard try storage.kind(of: path) == nil else {
                throw StorageError(.open, path, code: 17)  // EEXIST
            }
            let pending = try PendingFile(path, suffix: ".tmp", storage: storage)
            defer { pending.discard() }
            let bytes = try fill(pending.file, image, header, progress)
            try pending.sync()
            try pending.publish()
            return bytes
        } catch {
            throw DumpError("\(error)")
        }
    }

    private static func fill(
        _ file: some StorageFile, _ image: StateImage, _ header: SnapshotHeader,
        _ progress: Progress
    ) throws(StorageError) -> Int {
        var stream = SnapshotStream(image, header, pieceBytes: pieceBytes)
        var written = 0
        while let piece = try stream.next() {
            try file.write(piece, at: written)
            written += piece.count
            progress.add(piece.count)
        }
        return written
    }
}
