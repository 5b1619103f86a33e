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
    /// The first word of the next block, once `readBlock` has begun.
    private var nextWord: UInt32?
    private var isDone = false

    public init(_ path: String, storage: IO) throws(SnapshotError) {
        self.path = path
        let (file, size) = try Self.open(path, storage)
        (self.file, fileBytes) = (file, size)
        let head = try Self.read(file, min(size, SnapshotFormat.headerBytesMax), at: 0)
        do throws(SnapshotDamage) {
            header = try head.span.bytes.withUnsafeBytes(SnapshotHeader.decode)
        } catch {
            throw Self.damaged(error, path, 0)
        }
        trailer = try Self.trailer(of: file, size)
        offset = header.sizeBytes
        guard offset < frameEnd else { throw Self.damaged(.notASnapshot, path, offset) }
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
        } catch {
            throw SnapshotError(error, file: path, offsetBytes: offset)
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
        try readFrame(into: UnsafeMutableRawBufferPointer(rebasing: memory[..<count]))
        waiting = 0..<count
    }

    /// Fills `space` with the next bytes of the frame.
    private func readFrame(into space: UnsafeMutableRawBufferPointer) throws(SnapshotError) {
        guard !space.isEmpty, space.count <= frameEnd - offset else {
            throw Self.damaged(.frame("it has no end"), path, offset)
        }
        let got = try SnapshotError.catching(path) { () throws(StorageError) in
            try file.read(into: space, at: offset)
        }
        guard got == space.count else { throw Self.damaged(.noTrailer, path, offset + got) }
        crc.update(UnsafeRawBufferPointer(space))
        offset += got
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

    private static func open(
        _ path: String, _ storage: IO
    ) throws(SnapshotError) -> (file: IO.File, size: Int) {
        let (file, size) = try SnapshotError.catching(path) { () throws(StorageError) in
            let file = try storage.open(path, for: .reading)
            return (file, try file.sizeBytes())
        }
        let smallest =
            SnapshotFormat.headerBytesMin + SnapshotFormat.frameBytesMin
            + SnapshotFormat.trailerBytes
        guard size >= smallest else { throw damaged(.notASnapshot, path, size) }
        return (file, size)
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

    /// Compares a file with the length and the checksum in its trailer. It does not interpret the
    /// header or the state, so it also works for the format of a later kvd.
    package static func verifyChecksum(of path: String, storage: IO) throws(SnapshotError) {
        let (file, size) = try open(path, storage)
        let (trailer, end) = (try trailer(of: file, size), size - SnapshotFormat.trailerBytes)
        var crc = CRC32C()
        for offset in stride(from: 0, to: end, by: SnapshotFormat.pieceBytes) {
            crc.update(try read(file, min(SnapshotFormat.pieceBytes, end - offset), at: offset))
        }
        guard crc.value == trailer.crc else {
            throw damaged(.checksum(expected: trailer.crc, found: crc.value), path, end)
        }
    }
}

/// The other way to read the state, for threads that decompress at the same time. It must come
/// before any call of `next`, which returns nil after `finishBlocks`.
///
/// It leaves out only LZ4's checksum of the whole content, which one thread would have to compute.
/// The checksums of the blocks and of the file cover every byte that is read.
extension SnapshotReader {
    /// Reads the next block for a `BlockDecompression`. Returns false after the last one.
    package func readBlock(into block: inout StoredBlock) throws(SnapshotError) -> Bool {
        let word = if let nextWord { nextWord } else { try readHead() }
        guard word != 0 else { return false }
        block.offsetBytes = offset - LZ4Frame.wordBytes
        guard let count = LZ4Frame.storedBytes(ofBlock: word) else {
            throw Self.damaged(.frame("a block has an impossible size"), path, block.offsetBytes)
        }
        // One call reads the rest of this block and the first word of the next.
        let end = count + LZ4Frame.wordBytes
        if block.memory.count < end { block.memory = [UInt8](repeating: 0, count: end + end / 8) }
        nextWord = try block.memory.withUnsafeMutableBufferPointer { memory throws(SnapshotError) in
            let bytes = UnsafeMutableRawBufferPointer(memory)
            bytes.storeBytes(of: word.littleEndian, as: UInt32.self)
            try readFrame(into: .init(rebasing: bytes[LZ4Frame.wordBytes..<end]))
            return UnsafeRawBufferPointer(bytes).u32(count)
        }
        block.count = count
        return true
    }

    /// Throws unless the whole file is intact. Call it after the last block.
    ///
    /// - Parameter stateBytes: the size of all blocks after their decompression.
    package func finishBlocks(stateBytes: Int) throws(SnapshotError) {
        _ = try readFrame(count: LZ4Frame.wordBytes)
        openedBytes = UInt64(stateBytes)
        try finish()
    }

    /// Returns the first word after the frame's head.
    private func readHead() throws(SnapshotError) -> UInt32 {
        let bytes = try readFrame(count: LZ4Frame.head.count + LZ4Frame.wordBytes)
        guard bytes.starts(with: LZ4Frame.head) else {
            throw Self.damaged(.frame("it has another head"), path, header.sizeBytes)
        }
        return bytes.withUnsafeBytes { $0.u32(LZ4Frame.head.count) }
    }

    private func readFrame(count: Int) throws(SnapshotError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        try bytes.withUnsafeMutableBufferPointer { memory throws(SnapshotError) in
            try readFrame(into: UnsafeMutableRawBufferPointer(memory))
        }
        return bytes
    }
}

extension SnapshotReader {
    /// Whether the file begins like one of kvd's snapshots.
    package static func recognizes(_ path: String, storage: IO) -> Bool {
        (try? storage.open(path, for: .reading).read(count: 8, at: 8)) == SnapshotFormat.headerMagic
    }
}
