import Glibc
import StorageIO

/// One block of a snapshot's state, as it is in the file. See `SnapshotReader.readBlock`.
package struct StoredBlock: Sendable {
    /// Only grows, so that the next block can use it.
    var memory: [UInt8] = []
    var count = 0
    var offsetBytes = 0

    package init() {}
}

/// Verifies and decompresses blocks of a snapshot, one at a time and on any thread.
package final class BlockDecompression {
    /// The input of `run`.
    package var block = StoredBlock()
    package let path: String
    private var decompressor: LZ4Decompressor?
    private var result: Result<UnsafeRawBufferPointer, LZ4Error> = .success(
        UnsafeRawBufferPointer(start: nil, count: 0))

    package init(path: String) { self.path = path }

    package func run() { result = Result { () throws(LZ4Error) in try decompress() } }

    /// Returns the bytes of the state that `run` has found. They are valid until it runs again.
    package func output() throws(SnapshotError) -> UnsafeRawBufferPointer {
        do throws(LZ4Error) { return try result.get() } catch {
            throw SnapshotError(error, file: path, offsetBytes: block.offsetBytes)
        }
    }

    private func decompress() throws(LZ4Error) -> UnsafeRawBufferPointer {
        // After an error, a decompressor is in no known state.
        let decompressor =
            if let used = decompressor.take() { used } else {
                try LZ4Decompressor.forBlocks()
            }
        let count = block.count
        let (output, used) = try block.memory.withUnsafeBufferPointer { all throws(LZ4Error) in
            try decompressor.decompress(
                UnsafeRawBufferPointer(start: all.baseAddress, count: count))
        }
        guard used == count, !output.isEmpty else {
            throw LZ4Error(name: "a block is empty or too large")
        }
        self.decompressor = decompressor
        return output
    }
}

extension SnapshotError {
    init(_ error: LZ4Error, file: String, offsetBytes: Int) {
        // Without memory the file may be intact, so it must not count as damaged.
        self =
            error == .outOfMemory
            ? SnapshotError(.storage(StorageError(.read, file, code: ENOMEM)), file: file)
            : SnapshotError(.damaged(.frame(error.name)), file: file, offsetBytes: offsetBytes)
    }
}
