import ProtoWire
import RaftModel
import Storage
import StorageIO

/// Encodes a log as etcd 2.3 does: one segment of plain frames, with nothing after the last one.
///
/// `WALFormat` has the layout. etcd 2 cannot read kvd's markers and preallocated zeros.
struct EtcdLog {
    private(set) var bytes: [UInt8] = []
    private var crc = CRC32C()

    static let segment = WALSegmentName(sequence: 0, firstIndex: 0)

    init(_ metadata: WALMetadata) {
        append(.crc, [])
        append(.metadata, metadata.encoded)
        append(.none)
    }

    mutating func append(_ snapshot: WALSnapshotRecord) { append(.snapshot, snapshot.encoded) }

    mutating func append(_ entry: Entry) { append(.entry, entry.encoded()) }

    mutating func append(_ state: HardState) { append(.state, state.encoded()) }

    private mutating func append(_ type: WALRecordType, _ data: [UInt8]) {
        if !data.isEmpty { data.withUnsafeBytes { crc.update($0) } }
        let (kind, sum) = (UInt64(type.rawValue), UInt64(crc.value))
        var size = WireSize.varintField(1, kind) + WireSize.varintField(2, sum)
        if !data.isEmpty { size += WireSize.bytesField(3, count: data.count) }
        bytes += [UInt8](unsafeUninitializedCapacity: 8 + size) { memory, count in
            var writer = WireWriter(UnsafeMutableRawBufferPointer(memory))
            writer.littleEndian(UInt64(size))
            writer.varintField(1, kind)
            writer.varintField(2, sum)
            if !data.isEmpty { writer.bytesField(3, data) }
            count = writer.count
        }
    }
}
