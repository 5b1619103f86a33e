import StorageIO

/// A sync marker: the data of the crc record at the start of each batch of kvd.
///
/// A batch is what one write adds to the log: the marker's frame and the frames after it.
///
///     0         8          16         24         32        40         44       48
///     +---------+----------+----------+----------+---------+----------+--------+
///     | magic   | sequence | offset   | durable  | bytes   | batchCRC | crc    |
///     | u64     | u64      | u64      | u64      | u64     | u32      | u32    |
///     +---------+----------+----------+----------+---------+----------+--------+
///
/// - `sequence`, `offset`: the segment, and the offset of the marker's frame in it. They
///   distinguish the marker from old ones in a recycled file, and from similar bytes in a value.
/// - `durable`: the segment's bytes before this offset were synced when the marker was written. In
///   the first marker of a segment it is the end of the old data in a recycled file, or 0.
/// - `bytes`: the size of the frames after the marker's own.
/// - `batchCRC`: CRC-32C of the whole batch but the marker's 48 bytes. It includes types and
///   lengths, which etcd's crc does not.
/// - `crc`: CRC-32C of the marker's first 44 bytes.
///
/// After a bad record a reader looks for later markers. If the `durable` of one lies after the bad
/// record, synced data are damaged. If none does, the bad record belongs to a batch whose sync
/// never finished.
package struct WALMarker: Equatable, Sendable {
    package static let sizeBytes = 48
    /// "kvd mark" as bytes.
    static let magic = Array("kvd mark".utf8)

    package var sequence: UInt64
    package var offset: UInt64
    package var durable: UInt64
    package var bytes: UInt64 = 0
    package var batchCRC: UInt32 = 0

    /// Writes the marker into `memory`, which has `sizeBytes`.
    func encode(into memory: UnsafeMutableRawBufferPointer) {
        precondition(memory.count == Self.sizeBytes)
        memory.copyBytes(from: Self.magic)
        memory.storeBytes(of: sequence.littleEndian, toByteOffset: 8, as: UInt64.self)
        memory.storeBytes(of: offset.littleEndian, toByteOffset: 16, as: UInt64.self)
        memory.storeBytes(of: durable.littleEndian, toByteOffset: 24, as: UInt64.self)
        memory.storeBytes(of: bytes.littleEndian, toByteOffset: 32, as: UInt64.self)
        memory.storeBytes(of: batchCRC.littleEndian, toByteOffset: 40, as: UInt32.self)
        let crc = CRC32C.of(UnsafeRawBufferPointer(rebasing: memory[..<44]))
        memory.storeBytes(of: crc.littleEndian, toByteOffset: 44, as: UInt32.self)
    }

    /// Returns nil if these are not the intact bytes of a marker.
    static func decode(_ data: UnsafeRawBufferPointer) -> WALMarker? {
        guard data.count == sizeBytes, data.prefix(8).elementsEqual(magic) else { return nil }
        func word(_ offset: Int) -> UInt64 {
            UInt64(littleEndian: data.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        }
        func half(_ offset: Int) -> UInt32 {
            UInt32(littleEndian: data.loadUnaligned(fromByteOffset: offset, as: UInt32.self))
        }
        let crc = CRC32C.of(UnsafeRawBufferPointer(rebasing: data[..<44]))
        guard half(44) == crc else { return nil }
        return WALMarker(
            sequence: word(8), offset: word(16), durable: word(24), bytes: word(32),
            batchCRC: half(40))
    }
}
