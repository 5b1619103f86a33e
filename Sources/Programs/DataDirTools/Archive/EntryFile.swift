import RaftModel
import Storage
import StorageIO

/// A `.klog` file has the header, the compression and the checksums of a snapshot. Its header
/// describes the state after its last entry.
///
///     "kvdlog01" │ u32 size of the data, u8 kind, u64 term, u64 index, data │ …
private enum EntryFormat {
    static let magic = Array("kvdlog01".utf8)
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
    init(_ header: SnapshotHeader) { container = SnapshotEncoder(header, acceleration: 4) }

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
    func piece(isLast: Bool) throws(DumpError) -> [UInt8] {
        packed.removeAll(keepingCapacity: true)
        if container.stateBytes == 0 { container.start { packed += $0 } }
        plain.withUnsafeBytes { bytes in container.append(bytes) { packed += $0 } }
        plain.removeAll(keepingCapacity: true)
        if isLast { container.finish { packed += $0 } }
        if let failure = container.failure { throw DumpError("\(failure)") }
        return packed
    }
}

/// Reads a `.klog` file, and compares it with its name.
struct EntryReader<IO: FileStorage> {
    private let reader: SnapshotReader<IO>
    private var buffer: [UInt8] = []
    private var offset = 0
    private var nextIndex: UInt64

    var header: SnapshotHeader { reader.header }

    init(_ file: ArchiveFile, in folder: ArchiveFolder<IO>) throws(DumpError) {
        reader = try DumpError.catching { () throws(SnapshotError) in
            try SnapshotReader(folder.path(of: file), storage: folder.storage)
        }
        nextIndex = file.firstIndex ?? 0
        guard header.index == file.end.index else { throw damage("it was renamed") }
        guard try fill(8), buffer.starts(with: EntryFormat.magic) else {
            throw damage("it has no entries that this kvd can read")
        }
        offset = 8
    }

    /// Returns nil at the end of the file, when every byte has been checked.
    mutating func next() throws(DumpError) -> Entry? {
        guard try fill(EntryFormat.headBytes) else {
            guard offset == buffer.count, nextIndex == header.index + 1 else {
                throw damage("it ends before entry \(nextIndex)")
            }
            return nil
        }
        let (size, term, index) = (Int(number(at: 0) as UInt32), word(at: 5), word(at: 13))
        guard let kind = Entry.Kind(rawValue: buffer[offset + 4]), index == nextIndex,
            index <= header.index, try fill(EntryFormat.headBytes + size)
        else { throw damage("entry \(nextIndex) is not where it belongs") }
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
    private mutating func fill(_ count: Int) throws(DumpError) -> Bool {
        while buffer.count - offset < count {
            buffer.removeFirst(exchange(&offset, with: 0))
            do throws(SnapshotError) {
                guard let piece = try reader.next() else { return false }
                buffer += piece
            } catch {
                throw DumpError("\(error)")
            }
        }
        return true
    }

    private func damage(_ problem: String) -> DumpError {
        DumpError("\(reader.path): \(problem). Fetch another copy of the file.")
    }
}
