import Glibc
import StorageIO

/// The intact beginning of an unfinished snapshot file. After a crash the last writes may be
/// missing or zeros.
///
/// It relies on the checksums of the blocks. Only the trailer proves that the whole file is intact.
struct SnapshotPrefix {
    var header: SnapshotHeader
    /// Size of the header, the frame's head and the intact blocks.
    var bytes: Int

    private static let frameHeadBytes = 7
    /// Size of the word before a block, and of the one after it.
    private static let wordBytes = 4
    /// In a block's first word: the block is not compressed.
    private static let isPlainFlag: UInt32 = 1 << 31

    /// Returns nil if not even one block is intact.
    static func find<File: StorageFile>(
        in file: File, sizeBytes: Int
    ) throws(StorageError) -> SnapshotPrefix? {
        let head = try file.read(count: min(sizeBytes, SnapshotFormat.headerBytesMax), at: 0)
        guard let header = try? head.withUnsafeBytes(SnapshotHeader.decode) else { return nil }
        var end = header.sizeBytes
        let memory = UnsafeMutableRawBufferPointer.allocate(
            byteCount: LZ4Frame.blockBytes + 2 * wordBytes, alignment: 4096)
        defer { memory.deallocate() }
        guard let decompressor = try? LZ4Decompressor() else {
            throw StorageError(.read, file.path, code: ENOMEM)
        }
        var count = frameHeadBytes
        var blockCount = 0
        while count <= memory.count, end + count <= sizeBytes {
            let bytes = UnsafeMutableRawBufferPointer(rebasing: memory[..<count])
            guard try file.read(into: bytes, at: end) == count,
                isIntact(UnsafeRawBufferPointer(bytes), decompressor), !decompressor.isAtEnd
            else { break }
            end += count
            blockCount += 1
            guard let next = try blockBytes(file, at: end, sizeBytes) else { break }
            count = next
        }
        // The first piece is the frame's head.
        return blockCount > 1 ? SnapshotPrefix(header: header, bytes: end) : nil
    }

    /// Returns the size of the block at `offset`, with the words around it. Returns nil at the end
    /// of the frame.
    private static func blockBytes<File: StorageFile>(
        _ file: File, at offset: Int, _ sizeBytes: Int
    ) throws(StorageError) -> Int? {
        guard offset + wordBytes <= sizeBytes else { return nil }
        let word = try file.read(count: wordBytes, at: offset).withUnsafeBytes { $0.u32(0) }
        let count = Int(word & ~isPlainFlag)
        return count > 0 ? count + 2 * wordBytes : nil
    }

    private static func isIntact(
        _ bytes: UnsafeRawBufferPointer, _ decompressor: LZ4Decompressor
    ) -> Bool {
        var rest = bytes
        while !rest.isEmpty, !decompressor.isAtEnd {
            guard let (output, used) = try? decompressor.decompress(rest),
                used > 0 || !output.isEmpty
            else { return false }
            rest = UnsafeRawBufferPointer(rebasing: rest[used...])
        }
        return rest.isEmpty
    }
}
