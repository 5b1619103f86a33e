public import RaftModel
import StorageIO

/// The format of a snapshot file. `SnapshotHeader` has the header's part.
///
///     +--------------------+-----------------------------------+---------------------+
///     | header             | one LZ4 frame: the state          | trailer             |
///     | skippable frame    | independent blocks, checksums     | skippable frame     |
///     +--------------------+-----------------------------------+---------------------+
///
/// Header and trailer are *skippable* frames, which every LZ4 reader skips. So `lz4 -t FILE.ksnap`
/// checks a snapshot, and `lz4 -dc FILE.ksnap` prints the state. The header needs nothing that is
/// known only at the end, so a snapshot can go to a socket, too. Integers are little-endian.
///
///     trailer
///     0       4      8       16           24          32      36      40
///     +-------+------+-------+------------+-----------+-------+-------+
///     | frame | size | magic | stateBytes | fileBytes | crc   | own   |
///     | u32   | u32  | u64   | u64        | u64       | u32   | u32   |
///     +-------+------+-------+------------+-----------+-------+-------+
///
/// - `stateBytes`: size of the uncompressed state.
/// - `fileBytes`: size of everything before the trailer.
/// - `crc`: CRC-32C of everything before the trailer.
/// - `own`: CRC-32C of the trailer's first 36 bytes.
///
/// Every version must keep this trailer, because an older `kvctl backup` checks a download with it.
enum SnapshotFormat {
    /// Magic numbers of skippable frames. LZ4 allows any last digit.
    static let headerFrame: UInt32 = 0x184d_2a5a
    static let trailerFrame: UInt32 = 0x184d_2a5b
    /// "kvd snap" and "kvd tail" as bytes.
    static let headerMagic = Array("kvd snap".utf8)
    static let trailerMagic = Array("kvd tail".utf8)
    /// Version 2 has the same layout. It marks a state with v3 parts, which a kvd before 0.3 must
    /// refuse and not take for damage.
    static let versions: ClosedRange<UInt32> = 1...2
    static let trailerBytes = 40
    /// The frame's two words, and a header without members.
    static let headerBytesMin = 104 + 4
    static let membersMax = 4096
    static let headerBytesMax = headerBytesMin + membersMax * 8
    /// The smallest frame: head, end mark, checksum.
    static let frameBytesMin = 7 + 4 + 4
    /// Size of a write, which is synced if the writer has a pace.
    static let pieceBytes = 1 << 20
}

/// The first part of a snapshot file.
///
///     0       4      8       16        20     24        32       40     48      56
///     +-------+------+-------+---------+------+---------+--------+------+-------+
///     | frame | size | magic | version | n    | cluster | member | term | index |
///     | u32   | u32  | u64   | u32     | u32  | u64     | u64    | u64  | u64   |
///     +-------+------+-------+---------+------+---------+--------+------+-------+
///     56           64            72          80           88            96          104
///     +------------+-------------+-----------+------------+-------------+-----------+
///     | storeIndex | contentHash | nodeCount | eventCount | clusterTime | createdAt |
///     | u64        | u64         | u64       | u64        | i64         | i64       |
///     +------------+-------------+-----------+------------+-------------+-----------+
///     104           104+8n     108+8n
///     +-------------+----------+
///     | n × member  | crc      |     crc: CRC-32C of everything before it
///     | u64         | u32      |
///     +-------------+----------+
public struct SnapshotHeader: Equatable, Sendable {
    /// The member that wrote the file.
    public var member: MemberID
    public var cluster: ClusterID
    /// Term and index of the last applied entry.
    public var term: UInt64
    public var index: UInt64
    /// The voters at that index.
    public var confState: ConfState
    /// The store's own index.
    public var storeIndex: UInt64
    /// Hash of the store's contents. Every restore compares it.
    public var contentHash: UInt64
    /// Number of keys and directories.
    public var nodeCount: UInt64
    /// Number of events in the watch history.
    public var eventCount: UInt64
    /// The cluster's time in Unix nanoseconds; 0 if unknown.
    public var clusterTime: Int64
    /// The wall time of this state in Unix nanoseconds. A start counts an outage from it.
    public var createdAt: Int64
    /// Whether the state has v3 parts.
    package var hasV3 = false

    public init(
        member: MemberID, cluster: ClusterID, term: UInt64, index: UInt64, confState: ConfState,
        storeIndex: UInt64, contentHash: UInt64, nodeCount: UInt64, eventCount: UInt64,
        clusterTime: Int64, createdAt: Int64
    ) {
        (self.member, self.cluster) = (member, cluster)
        (self.term, self.index) = (term, index)
        self.confState = confState
        (self.storeIndex, self.contentHash) = (storeIndex, contentHash)
        (self.nodeCount, self.eventCount) = (nodeCount, eventCount)
        (self.clusterTime, self.createdAt) = (clusterTime, createdAt)
    }

    public var metadata: SnapshotMetadata {
        SnapshotMetadata(confState: confState, index: index, term: term)
    }

    public var name: SnapshotName { SnapshotName(term: term, index: index, format: .kvd) }

    var encoded: [UInt8] {
        var bytes = ByteList()
        bytes.add(SnapshotFormat.headerFrame)
        bytes.add(UInt32(sizeBytes - 8))
        bytes.all += SnapshotFormat.headerMagic
        bytes.add(hasV3 ? SnapshotFormat.versions.upperBound : SnapshotFormat.versions.lowerBound)
        bytes.add(UInt32(confState.members.count))
        for word in [
            cluster.rawValue, member.rawValue, term, index, storeIndex, contentHash, nodeCount,
            eventCount, UInt64(bitPattern: clusterTime), UInt64(bitPattern: createdAt),
        ] { bytes.add(word) }
        for voter in confState.members { bytes.add(voter.rawValue) }
        bytes.add(CRC32C.of(bytes.all))
        return bytes.all
    }

    var sizeBytes: Int { SnapshotFormat.headerBytesMin + confState.members.count * 8 }

    /// Reads the header at the start of a file.
    static func decode(_ file: UnsafeRawBufferPointer) throws(SnapshotDamage) -> SnapshotHeader {
        guard file.count >= SnapshotFormat.headerBytesMin,
            file.u32(0) == SnapshotFormat.headerFrame,
            file[8..<16].elementsEqual(SnapshotFormat.headerMagic)
        else { throw .notASnapshot }
        let size = Int(file.u32(4)) + 8
        guard size >= SnapshotFormat.headerBytesMin,
            size <= min(file.count, SnapshotFormat.headerBytesMax)
        else { throw .notASnapshot }
        let bytes = UnsafeRawBufferPointer(rebasing: file[..<size])
        let body = UnsafeRawBufferPointer(rebasing: bytes[..<(size - 4)])
        guard CRC32C.of(body) == bytes.u32(size - 4) else { throw .headerChecksum }
        let version = bytes.u32(16)
        guard SnapshotFormat.versions.contains(version) else { throw .version(version) }
        let count = Int(bytes.u32(20))
        // Terms and indices must leave room to grow without overflow.
        guard max(bytes.u64(40), bytes.u64(48)) <= UInt64(Int64.max) else { throw .notASnapshot }
        guard SnapshotFormat.headerBytesMin + count * 8 == size else { throw .notASnapshot }
        let voters = (0..<count).map { MemberID(bytes.u64(104 + 8 * $0)) }
        var header = SnapshotHeader(
            member: MemberID(bytes.u64(32)), cluster: ClusterID(bytes.u64(24)),
            term: bytes.u64(40), index: bytes.u64(48), confState: ConfState(members: voters),
            storeIndex: bytes.u64(56), contentHash: bytes.u64(64), nodeCount: bytes.u64(72),
            eventCount: bytes.u64(80), clusterTime: Int64(bitPattern: bytes.u64(88)),
            createdAt: Int64(bitPattern: bytes.u64(96)))
        header.hasV3 = version == SnapshotFormat.versions.upperBound
        return header
    }
}

struct SnapshotTrailer: Equatable {
    var stateBytes: UInt64
    var fileBytes: UInt64
    var crc: UInt32

    var encoded: [UInt8] {
        var bytes = ByteList()
        bytes.add(SnapshotFormat.trailerFrame)
        bytes.add(UInt32(SnapshotFormat.trailerBytes - 8))
        bytes.all += SnapshotFormat.trailerMagic
        bytes.add(stateBytes)
        bytes.add(fileBytes)
        bytes.add(crc)
        bytes.add(CRC32C.of(bytes.all))
        return bytes.all
    }

    static func decode(_ bytes: UnsafeRawBufferPointer) throws(SnapshotDamage) -> SnapshotTrailer {
        guard bytes.count == SnapshotFormat.trailerBytes,
            bytes.u32(0) == SnapshotFormat.trailerFrame,
            Int(bytes.u32(4)) == SnapshotFormat.trailerBytes - 8,
            bytes[8..<16].elementsEqual(SnapshotFormat.trailerMagic)
        else { throw .noTrailer }
        let body = UnsafeRawBufferPointer(rebasing: bytes[..<36])
        guard CRC32C.of(body) == bytes.u32(36) else { throw .noTrailer }
        return SnapshotTrailer(
            stateBytes: bytes.u64(16), fileBytes: bytes.u64(24), crc: bytes.u32(32))
    }
}

/// Builds bytes from integers.
struct ByteList {
    var all: [UInt8] = []

    mutating func add(_ value: UInt32) { withUnsafeBytes(of: value.littleEndian) { all += $0 } }
    mutating func add(_ value: UInt64) { withUnsafeBytes(of: value.littleEndian) { all += $0 } }
}

extension UnsafeRawBufferPointer {
    func u32(_ offset: Int) -> UInt32 {
        UInt32(littleEndian: loadUnaligned(fromByteOffset: offset, as: UInt32.self))
    }

    func u64(_ offset: Int) -> UInt64 {
        UInt64(littleEndian: loadUnaligned(fromByteOffset: offset, as: UInt64.self))
    }
}
