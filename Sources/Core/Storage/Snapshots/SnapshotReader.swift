import Glibc
internal import RaftModel
public import StorageIO

/// Reads a snapshot file in constant memory. Not thread-safe.
///
/// The trailer is read first, so a file that was cut off is found at once. `next` verifies block by
/// block. Only when it returns nil is the whole file known to be intact.
public final class SnapshotReader<IO: FileStorage> {
    public let header: SnapshotHeader
    public let path: String
    public let fileBytes: Int
    /// Size of the state, as the trailer states it.
    public var stateBytes: Int { Int(clamping: trailer.stateBytes) }
    /// Identifies the file. Files with the same identity have the same bytes.
    public var identity: String {
        let numbers = [
            UInt64(fileBytes), UInt64(trailer.crc), header.member.rawValue,
            UInt64(bitPattern: header.createdAt),
        ]
        return numbers.map { String($0, radix: 16) }.joined(separator: "-")
    }
    public let file: IO.File
    private let trailer: SnapshotTrailer
    /// Created on the first read of the state. A sender only needs the file.
    private var decompressor: LZ4Decompressor?
    private var memory: UnsafeMutableRawBufferPointer?
    /// The part of `memory` that was not decompressed yet.
    private var waiting = 0..<0
    /// Offset of the next read.
    private var offset: Int
    private var crc = CRC32C()
    private var openedBytes: UInt64 = 0
    private var isDone = false

    public init(_ path: String, storage: IO) throws(SnapshotError) {
        self.path = path
        let (file, size) = try SnapshotError.catching(path) { () throws(StorageError) in
            let file = try storage.open(path, for: .reading)
            return (file, try file.sizeBytes())
        }
        (self.file, fileBytes) = (file, size)
        let smallest =
            SnapshotFormat.headerBytesMin + SnapshotFormat.frameBytesMin
            + SnapshotFormat.trailerBytes
        guard size >= smallest else { throw Self.damaged(.notASnapshot, path, size) }
        let head = try Self.read(file, min(size, SnapshotFormat.headerBytesMax), at: 0)
        do throws(SnapshotDamage) {
            header = try head.span.bytes.withUnsafeBytes(SnapshotHeader.decode)
        } catch {
            throw Self.damaged(error, path, 0)
        }
        trailer = try Self.trailer(of: file, size)
        offset = header.sizeBytes
        crc.update(Array(head.prefix(offset)))
    }

    deinit { memory?.deallocate() }

    /// Returns the next bytes of the state, valid until the next call. Returns nil at the end, if
    /// the whole file is intact.
    public func next() throws(SnapshotError) -> UnsafeRawBufferPointer? {
        while !isDone {
            let memory = inputBuffer()
            if waiting.isEmpty { try fill(memory) }
            let inputOffset = offset - waiting.count
            let input = UnsafeRawBufferPointer(rebasing: memory[waiting])
            let (output, used, isAtEnd) = try decompress(input, at: inputOffset)
            waiting.removeFirst(used)
            openedBytes += UInt64(output.count)
            if isAtEnd { try finish() }
            if !output.isEmpty { return output }
        }
        return nil
    }

    private func decompress(
        _ input: UnsafeRawBufferPointer, at offset: Int
    ) throws(SnapshotError) -> (output: UnsafeRawBufferPointer, used: Int, isAtEnd: Bool) {
        do throws(LZ4Error) {
            let decompressor =
                if let known = self.decompressor { known } else { try LZ4Decompressor() }
            self.decompressor = decompressor
            let (output, used) = try decompressor.decompress(input)
            return (output, used, decompressor.isAtEnd)
        } catch .outOfMemory {
            // The file may be intact, so it must not count as damaged.
            throw SnapshotError(.storage(StorageError(.read, path, code: ENOMEM)), file: path)
        } catch {
            throw Self.damaged(.frame(error.name), path, offset)
        }
    }

    private var frameEnd: Int { fileBytes - SnapshotFormat.trailerBytes }

    private func inputBuffer() -> UnsafeMutableRawBufferPointer {
        if let memory { return memory }
        let new = UnsafeMutableRawBufferPointer.allocate(
            byteCount: LZ4Frame.blockBytes, alignment: 4096)
        memory = new
        return new
    }

    private func fill(_ memory: UnsafeMutableRawBufferPointer) throws(SnapshotError) {
        let count = min(memory.count, frameEnd - offset)
        guard count > 0 else { throw Self.damaged(.frame("it has no end"), path, offset) }
        let space = UnsafeMutableRawBufferPointer(rebasing: memory[..<count])
        let got = try SnapshotError.catching(path) { () throws(StorageError) in
            try file.read(into: space, at: offset)
        }
        guard got == count else { throw Self.damaged(.noTrailer, path, offset + got) }
        crc.update(UnsafeRawBufferPointer(space))
        waiting = 0..<count
        offset += count
    }

    private func finish() throws(SnapshotError) {
        guard waiting.isEmpty, offset == frameEnd else {
            throw Self.damaged(.frame("bytes after its end"), path, offset)
        }
        guard crc.value == trailer.crc else {
            throw Self.damaged(
                .checksum(expected: trailer.crc, found: crc.value), path, frameEnd)
        }
        guard openedBytes == trailer.stateBytes else {
            throw Self.damaged(
                .stateLength(expected: trailer.stateBytes, found: openedBytes), path, frameEnd)
        }
        isDone = true
    }

    private static func trailer(
        of file: IO.File, _ size: Int
    ) throws(SnapshotError) -> SnapshotTrailer {
        let start = size - SnapshotFormat.trailerBytes
        let bytes = try read(file, SnapshotFormat.trailerBytes, at: start)
        do throws(SnapshotDamage) {
            let trailer = try bytes.span.bytes.withUnsafeBytes(SnapshotTrailer.decode)
            guard trailer.fileBytes == UInt64(start) else {
                throw .length(expected: trailer.fileBytes, found: UInt64(start))
            }
            return trailer
        } catch {
            throw damaged(error, file.path, start)
        }
    }

    private static func read(
        _ file: IO.File, _ count: Int, at offset: Int
    ) throws(SnapshotError) -> [UInt8] {
        try SnapshotError.catching(file.path) { () throws(StorageError) in
            try file.read(count: count, at: offset)
        }
    }

    private static func damaged(
        _ damage: SnapshotDamage, _ path: String, _ offset: Int
    ) -> SnapshotError {
        SnapshotError(.damaged(damage), file: path, offsetBytes: offset)
    }
}

extension SnapshotReader {
    /// Reads the whole file, and throws if it is damaged.
    public func verify() throws(SnapshotError) {
        while try next() != nil {}
    }
}
