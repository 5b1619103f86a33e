import Glibc
public import StorageIO

/// Closed segments of a log, compressed: the archive of a kvd before 0.4.
///
///     DIR/<sequence>-<firstIndex>.wal.lz4         one LZ4 frame; `lz4 -d` restores the segment
///     DIR/<sequence>-<firstIndex>.wal.lz4.tmp     being written
///     DIR/<term>-<index>.ksnap                    a snapshot that the segments continue
///
/// With a snapshot and the segments after it, the store of any later time can be restored.
/// `ArchivedLog` reads them. Each member needs a directory of its own: a segment of the same name
/// with other bytes is an error.
public struct LogArchive<IO: FileStorage>: Sendable {
    public let directory: String
    private let storage: IO

    public init(_ directory: String, storage: IO) {
        self.directory = directory
        self.storage = storage
    }

    static var suffix: String { ".lz4" }

    public func path(of segment: WALSegmentName) -> String {
        "\(directory)/\(segment)\(Self.suffix)"
    }

    /// Returns the archived segments, in order.
    public func segments() throws(ArchiveError) -> [WALSegmentName] {
        try ArchiveError.catching(directory) { () throws(StorageError) in
            guard try storage.kind(of: directory) != nil else { return [] }
            return try storage.list(directory).compactMap { name in
                guard name.utf8.suffix(4).elementsEqual(Self.suffix.utf8) else { return nil }
                return WALSegmentName(String(name.dropLast(4)))
            }
        }
    }

    /// Archives a closed segment of the log in `logDirectory`, durably. Returns its compressed
    /// size. This is slow.
    package func add(
        _ segment: WALSegmentName, from logDirectory: String
    ) throws(ArchiveError) -> Int {
        let target = path(of: segment)
        let source = try ArchiveError.catching(target) { () throws(StorageError) in
            try storage.createDirectories(directory)
            return try storage.open("\(logDirectory)/\(segment)", for: .reading)
        }
        if let size = try sizeIfIntact(target, of: source) { return size }
        let temporary = "\(target).tmp"
        do throws(ArchiveError) {
            let size = try compress(source, to: temporary)
            try ArchiveError.catching(target) { () throws(StorageError) in
                try storage.rename(temporary, to: target)
                try storage.syncDirectory(directory)
            }
            return size
        } catch {
            // Frees the space of the partial file.
            try? storage.remove(temporary)
            throw error
        }
    }

    /// Returns the size of the archived segment if it is whole. Returns nil if it is missing or
    /// damaged.
    private func sizeIfIntact(_ path: String, of source: IO.File) throws(ArchiveError) -> Int? {
        let kind = try ArchiveError.catching(path) { () throws(StorageError) in
            try storage.kind(of: path)
        }
        guard kind != nil else { return nil }
        var offset = 0
        var isSame = true
        do throws(ArchiveError) {
            try decompress(path) { bytes throws(StorageError) in
                let expected = try source.read(count: bytes.count, at: offset)
                isSame = isSame && expected.elementsEqual(bytes)
                offset += bytes.count
            }
        } catch  where error.isDamage {
            return nil
        }
        let (size, length) = try ArchiveError.catching(path) { () throws(StorageError) in
            (try storage.open(path, for: .reading).sizeBytes(), try source.sizeBytes())
        }
        guard isSame, offset == length else { throw ArchiveError(.anotherLogs, file: path) }
        return size
    }

    /// Compresses `source` into a new file, durably.
    private func compress(_ source: IO.File, to path: String) throws(ArchiveError) -> Int {
        let file = try ArchiveError.catching(path) { () throws(StorageError) in
            try storage.open(path, for: .replacing)
        }
        var buffer: [UInt8] = []
        var written = 0
        func flush() throws(ArchiveError) {
            try ArchiveError.catching(path) { () throws(StorageError) in
                try file.write(buffer, at: written)
                // Syncs in small steps, so that the log's own syncs are not delayed.
                try file.sync()
            }
            written += buffer.count
            buffer.removeAll(keepingCapacity: true)
        }
        let compressor: LZ4Compressor
        do throws(LZ4Error) {
            compressor = try LZ4Compressor()
            buffer += try compressor.begin()
        } catch {
            throw ArchiveError(.compression(error.name), file: path)
        }
        var offset = 0
        while true {
            let piece = try ArchiveError.catching(source.path) { () throws(StorageError) in
                try source.read(count: LZ4Frame.blockBytes, at: offset)
            }
            offset += piece.count
            do throws(LZ4Error) {
                buffer += try piece.span.bytes.withUnsafeBytes { bytes throws(LZ4Error) in
                    Array(try bytes.isEmpty ? compressor.end() : compressor.compress(bytes))
                }
            } catch {
                throw ArchiveError(.compression(error.name), file: path)
            }
            if buffer.count >= 1 << 20 || piece.isEmpty { try flush() }
            guard piece.isEmpty else { continue }
            try ArchiveError.catching(path) { () throws(StorageError) in try file.endWrites() }
            return written
        }
    }

    /// Reads an archived segment in pieces, and verifies it.
    func decompress(
        _ path: String, _ sink: (UnsafeRawBufferPointer) throws(StorageError) -> Void
    ) throws(ArchiveError) {
        let file = try ArchiveError.catching(path) { () throws(StorageError) in
            try storage.open(path, for: .reading)
        }
        guard let decompressor = try? LZ4Decompressor() else { throw Self.outOfMemory(path) }
        var offset = 0
        while true {
            let piece = try ArchiveError.catching(path) { () throws(StorageError) in
                try file.read(count: LZ4Frame.blockBytes, at: offset)
            }
            guard !piece.isEmpty else { break }
            guard !decompressor.isAtEnd else {
                throw ArchiveError(.damaged("bytes after the frame"), file: path)
            }
            try piece.span.bytes.withUnsafeBytes { bytes throws(ArchiveError) in
                try decompress(bytes, with: decompressor, of: path, sink)
            }
            offset += piece.count
        }
        guard decompressor.isAtEnd else {
            throw ArchiveError(.damaged("it ends too early"), file: path)
        }
    }

    private static func outOfMemory(_ path: String) -> ArchiveError {
        ArchiveError(.storage(StorageError(.read, path, code: ENOMEM)), file: path)
    }

    private func decompress(
        _ bytes: UnsafeRawBufferPointer, with decompressor: LZ4Decompressor, of path: String,
        _ sink: (UnsafeRawBufferPointer) throws(StorageError) -> Void
    ) throws(ArchiveError) {
        var rest = bytes
        var hasMore = true
        // After a full output buffer, the same input may give more output.
        while !rest.isEmpty || hasMore {
            guard !decompressor.isAtEnd else {
                guard rest.isEmpty else {
                    throw ArchiveError(.damaged("bytes after the frame"), file: path)
                }
                return
            }
            let (output, used): (UnsafeRawBufferPointer, Int)
            do throws(LZ4Error) {
                (output, used) = try decompressor.decompress(rest)
            } catch .outOfMemory {
                throw Self.outOfMemory(path)
            } catch {
                throw ArchiveError(.damaged(error.name), file: path)
            }
            rest = UnsafeRawBufferPointer(rebasing: rest[used...])
            hasMore = !output.isEmpty
            try ArchiveError.catching(path) { () throws(StorageError) in try sink(output) }
        }
    }
}

/// Why a segment could not be archived, or not be read from the archive.
public struct ArchiveError: Error, Equatable, Sendable, CustomStringConvertible {
    public enum Code: Equatable, Sendable {
        case storage(StorageError)
        case compression(String)
        /// The file is not a complete LZ4 frame.
        case damaged(String)
        /// The archive has a segment of this name with different bytes.
        case anotherLogs
    }

    public var code: Code
    public var file: String

    init(_ code: Code, file: String) {
        self.code = code
        self.file = file
    }

    public var isDamage: Bool {
        if case .damaged = code { true } else { false }
    }

    public var description: String {
        if case .storage(let error) = code { return error.description }
        return "\(file): \(problem). \(advice)"
    }

    private var problem: String {
        switch code {
        case .storage(let error): error.problem
        case .compression(let text): "cannot be compressed: \(text)"
        case .damaged(let text): "the archived segment is damaged: \(text)"
        case .anotherLogs: "another log's segment of this name is there"
        }
    }

    public var advice: String {
        switch code {
        case .storage(let error): error.advice
        case .compression: "Restart kvd."
        case .damaged: "Check it with `lz4 -t`, and take a copy if there is one."
        case .anotherLogs:
            "Give each member a --wal-archive of its own, and another one after a restore."
        }
    }

    static func catching<Result>(
        _ path: String, _ body: () throws(StorageError) -> Result
    ) throws(ArchiveError) -> Result {
        do throws(StorageError) { return try body() } catch {
            throw ArchiveError(.storage(error), file: path)
        }
    }
}
