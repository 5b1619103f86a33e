import RaftModel
import Storage
import StorageIO

/// A `.klog` file has the header, the compression and the checksums of a snapshot. Its header
/// describes the state after its last entry.
///
///     "kvdlog02" │ u32 n, n × u64 │ u32 size of the data, u8 kind, u64 term, u64 index, data │ …
///                  `ArchiveLabel`   an entry
private enum EntryFormat {
    static let magic = Array("kvdlog02".utf8)
    /// The files of kvd 0.4.0 have no label.
    static let magicWithoutLabel = Array("kvdlog01".utf8)
    static let headBytes = 21
}

/// Encodes a `.klog` file piece by piece. It reuses its buffers, because fresh pages would cost as
/// much as the compression.
final class EntryEncoder {
    private let container: SnapshotEncoder
    private var plain = EntryFormat.magic
    private var packed: [UInt8] = []

    /// The size of the entries before compression.
    var entryBytes: Int { Int(container.stateBytes) }

    /// Every write of the cluster passes here, so time counts for more than size.
    init(_ header: SnapshotHeader, _ label: ArchiveLabel) {
        container = SnapshotEncoder(header, acceleration: 4)
        let numbers = label.numbers.map(\.littleEndian)
        assert(numbers.count <= ArchiveLabel.numbersMax)
        withUnsafeBytes(of: UInt32(numbers.count).littleEndian) { plain += $0 }
        numbers.withUnsafeBytes { plain += $0 }
    }

    func add(_ entry: EntryView) {
        withUnsafeTemporaryAllocation(byteCount: EntryFormat.headBytes, alignment: 1) { head in
            head.storeBytes(of: UInt32(entry.data.count).littleEndian, as: UInt32.self)
            head[4] = entry.kind.rawValue
            head.storeBytes(of: entry.term.littleEndian, toByteOffset: 5, as: UInt64.self)
            head.storeBytes(of: entry.index.littleEndian, toByteOffset: 13, as: UInt64.self)
            plain += UnsafeRawBufferPointer(head)
        }
        plain += entry.data
    }

    /// Returns the next bytes of the file. The caller drops them before it asks for more.
    func piece(isLast: Bool) throws(BackupError) -> [UInt8] {
        packed.removeAll(keepingCapacity: true)
        if container.stateBytes == 0 { container.start { packed += $0 } }
        plain.withUnsafeBytes { bytes in container.append(bytes) { packed += $0 } }
        plain.removeAll(keepingCapacity: true)
        if isLast { container.finish { packed += $0 } }
        if let failure = container.failure { throw BackupError("\(failure)") }
        return packed
    }
}

/// Reads a `.klog` file, and compares it with its name.
struct EntryReader<IO: FileStorage> {
    private let reader: SnapshotReader<IO>
    private var buffer: [UInt8] = []
    private var offset = 0
    private var nextIndex: UInt64
    private(set) var label = ArchiveLabel()

    var header: SnapshotHeader { reader.header }

    init(_ file: ArchiveFile, in folder: ArchiveFolder<IO>) throws(BackupError) {
        reader = try BackupError.catching { () throws(SnapshotError) in
            try SnapshotReader(folder.path(of: file), storage: folder.storage)
        }
        nextIndex = file.firstIndex ?? 0
        guard header.index == file.end.index else { throw damage("it was renamed") }
        let magic = try fill(8) ? Array(buffer.prefix(8)) : []
        offset = magic.count
        guard magic != EntryFormat.magicWithoutLabel else { return }
        guard magic == EntryFormat.magic, let label = try readLabel() else {
            throw damage("it has no entries that this kvd can read")
        }
        self.label = label
    }

    private mutating func readLabel() throws(BackupError) -> ArchiveLabel? {
        guard try fill(4) else { return nil }
        let count = Int(number(at: 0) as UInt32)
        guard count <= ArchiveLabel.numbersMax, try fill(4 + 8 * count) else { return nil }
        defer { offset += 4 + 8 * count }
        return ArchiveLabel(numbers: (0..<count).map { word(at: 4 + 8 * $0) })
    }

    /// Returns whether the entries of common indices are equal; nil if none of them has data.
    mutating func agrees(with other: inout Self) throws(BackupError) -> Bool? {
        while nextIndex < other.nextIndex, try next() != nil {}
        while other.nextIndex < nextIndex, try other.next() != nil {}
        var hasData = false
        while let entry = try next(), let counterpart = try other.next() {
            guard entry == counterpart else { return false }
            hasData = hasData || !entry.data.isEmpty
        }
        return hasData ? true : nil
    }

    /// Returns nil at the end of the file, when every byte has been checked.
    mutating func next() throws(BackupError) -> Entry? {
        guard try fill(EntryFormat.headBytes) else {
            guard offset == buffer.count, nextIndex == header.index + 1 else {
                throw damage("it ends before entry \(nextIndex)")
            }
            return nil
        }
        let (size, term, index) = (Int(number(at: 0) as UInt32), word(at: 5), word(at: 13))
        guard let kind = Entry.Kind(rawValue: buffer[offset + 4]), index == nextIndex,
            index <= header.index, try fill(EntryFormat.headBytes + size)
        else { throw damage("entry \(nextIndex) is out of place") }
        let start = offset + EntryFormat.headBytes
        (offset, nextIndex) = (start + size, index + 1)
        return Entry(kind: kind, term: term, index: index, data: Array(buffer[start..<offset]))
    }

    private func word(at position: Int) -> UInt64 { number(at: position) }

    private func number<Number: FixedWidthInteger & BitwiseCopyable>(at position: Int) -> Number {
        buffer.withUnsafeBytes {
            Number(
                littleEndian: $0.loadUnaligned(fromByteOffset: offset + position, as: Number.self))
        }
    }

    /// Returns false if the file ends before `count` more bytes.
    private mutating func fill(_ count: Int) throws(BackupError) -> Bool {
        while buffer.count - offset < count {
            buffer.removeFirst(exchange(&offset, with: 0))
            do throws(SnapshotError) {
                guard let piece = try reader.next() else { return false }
                buffer += piece
            } catch {
                throw BackupError(error)
            }
        }
        return true
    }

    private func damage(_ problem: String) -> BackupError {
        BackupError("\(reader.path): \(problem). Fetch another copy of the file.")
    }
}
