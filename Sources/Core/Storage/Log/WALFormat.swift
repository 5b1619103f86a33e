package import ProtoWire
public import RaftModel

/// The format of the write-ahead log. `WALMarker` has the rest of it.
///
/// A segment, `<sequence>-<firstIndex>.wal` (16 lowercase hex digits each), has frames without
/// gaps, and then zeros if it was preallocated. Integers are little-endian, sizes are in bytes, and
/// nothing is aligned:
///
///     0          8          8+L
///     +----------+----------+----------+----------+-- ... --+---------------+
///     | length L | record   | length L | record   |         | zeros, or EOF |
///     | i64      | L bytes  | i64      | L bytes  |         |               |
///     +----------+----------+----------+----------+-- ... --+---------------+
///
/// etcd 3.x pads records to a multiple of 8. Then the length word has its top bit set, the number
/// of padding bytes in bits 56 to 58, and L in the low 56 bits. kvd reads such frames but does not
/// write them.
///
/// A record is protobuf: 1 type varint, 2 crc varint, 3 data bytes (missing if empty). Its crc is a
/// CRC-32C that begins with 0 and includes the `data` of all records of the log up to this one.
/// Records of type 4 state the current value and do not change it.
///
///     type  name      data
///     1     metadata  1 member id varint | 2 cluster id varint
///     2     entry     raftpb.Entry
///     3     state     raftpb.HardState
///     4     crc       empty by etcd; kvd's sync marker (`WALMarker`), which etcd skips
///     5     snapshot  1 index varint | 2 term varint
///
/// The first segment begins with crc 0, metadata, and snapshot (0, 0). Later ones begin with the
/// current crc, the same metadata, and the last state if there is one. In kvd's segments the first
/// crc record is a marker, too, so every byte belongs to a batch with a marker.
///
/// Source: `docs/reference/disk-format.md` §2 and §7.
package enum WALFormat {
    package static let lengthBytes = 8
    /// Type and its tag, the crc's tag, a crc of five bytes, the data's tag. The data's length is
    /// extra.
    static let recordHeaderBytesMax = 2 + 1 + 5 + 1
    /// The largest size of a frame without its data.
    static let overheadBytesMax = lengthBytes + recordHeaderBytesMax + 5
    /// The longest data of a record. Lengths are checked against it before use.
    package static let recordBytesMax = 1 << 28
    /// Writes end at a page's end if they can, so that no page must be read first.
    static let pageBytes = 4096
    /// A disk writes a sector as a whole or not at all.
    static let sectorBytes = 512
}

package enum WALRecordType: UInt8, Sendable {
    case metadata = 1
    case entry = 2
    case state = 3
    case crc = 4
    case snapshot = 5
}

/// The owner of a log: the data of a metadata record.
public struct WALMetadata: Equatable, Sendable {
    public var memberID: MemberID
    public var clusterID: ClusterID

    public init(memberID: MemberID, clusterID: ClusterID) {
        self.memberID = memberID
        self.clusterID = clusterID
    }

    package var encoded: [UInt8] {
        VarintPair(memberID.rawValue, clusterID.rawValue).encoded
    }

    package static func decode(_ bytes: UnsafeRawBufferPointer) throws(WireError) -> WALMetadata {
        let pair = try VarintPair.decode(bytes)
        return WALMetadata(memberID: MemberID(pair.first), clusterID: ClusterID(pair.second))
    }
}

/// A snapshot that is durable: the data of a snapshot record.
public struct WALSnapshotRecord: Equatable, Sendable {
    public var index: UInt64
    public var term: UInt64

    /// The empty state before the first entry.
    public static let none = WALSnapshotRecord(index: 0, term: 0)

    public init(index: UInt64, term: UInt64) {
        self.index = index
        self.term = term
    }

    package var encoded: [UInt8] { VarintPair(index, term).encoded }

    package static func decode(
        _ bytes: UnsafeRawBufferPointer
    ) throws(WireError) -> WALSnapshotRecord {
        let pair = try VarintPair.decode(bytes)
        return WALSnapshotRecord(index: pair.first, term: pair.second)
    }
}

/// Two varints, as fields 1 and 2. Both small messages of the log have this form.
private struct VarintPair {
    var first: UInt64 = 0
    var second: UInt64 = 0

    init() {}

    init(_ first: UInt64, _ second: UInt64) {
        self.first = first
        self.second = second
    }

    var encoded: [UInt8] {
        let size = WireSize.varintField(1, first) + WireSize.varintField(2, second)
        return [UInt8](unsafeUninitializedCapacity: size) { memory, count in
            var writer = WireWriter(UnsafeMutableRawBufferPointer(memory))
            writer.varintField(1, first)
            writer.varintField(2, second)
            precondition(writer.count == size)
            count = size
        }
    }

    static func decode(_ bytes: UnsafeRawBufferPointer) throws(WireError) -> VarintPair {
        var pair = VarintPair()
        var reader = WireReader(bytes)
        while let field = try reader.nextField() {
            switch field.number {
            case 1: pair.first = try reader.varint(of: field)
            case 2: pair.second = try reader.varint(of: field)
            default: try reader.skip(field)
            }
        }
        return pair
    }
}

/// The file name of a segment: `<sequence>-<firstIndex>.wal`.
public struct WALSegmentName: Hashable, Sendable, CustomStringConvertible {
    /// Number of the segment, from 0.
    public var sequence: UInt64
    /// The index after the last one that earlier segments have.
    public var firstIndex: UInt64

    public init(sequence: UInt64, firstIndex: UInt64) {
        self.sequence = sequence
        self.firstIndex = firstIndex
    }

    /// Returns nil if `name` is not a segment's.
    public init?(_ name: String) {
        let bytes = Array(name.utf8)
        guard bytes.count == 37, bytes[16] == 0x2d, bytes[33...].elementsEqual(".wal".utf8),
            // The next segment needs a number, too.
            let sequence = Self.hexNumber(bytes[..<16]), sequence < .max,
            let firstIndex = Self.hexNumber(bytes[17..<33])
        else { return nil }
        self.init(sequence: sequence, firstIndex: firstIndex)
    }

    public var description: String {
        "\(Self.hexDigits(sequence))-\(Self.hexDigits(firstIndex)).wal"
    }

    static func hexDigits(_ value: UInt64) -> String {
        let digits = String(value, radix: 16)
        return String(repeating: "0", count: 16 - digits.utf8.count) + digits
    }

    private static func hexNumber(_ digits: ArraySlice<UInt8>) -> UInt64? {
        var value: UInt64 = 0
        for digit in digits {
            switch digit {
            case 0x30...0x39: value = value << 4 | UInt64(digit - 0x30)
            case 0x61...0x66: value = value << 4 | UInt64(digit - 0x61 + 10)
            default: return nil
            }
        }
        return value
    }
}
