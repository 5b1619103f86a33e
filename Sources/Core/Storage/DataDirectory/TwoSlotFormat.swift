import StorageIO

/// The format of a small file that keeps one record safe from torn writes.
///
/// Writes alternate between two slots. The intact record with the later number is the current one.
/// Integers are little-endian.
///
///     0       8        16                     8n     8n+4
///     +-------+--------+-- ... --------------+------+
///     | magic | number | fields              | crc  |     crc: CRC-32C of everything before it
///     | u64   | u64    | u64 each            | u32  |
///     +-------+--------+-- ... --------------+------+
///
/// Numbers rise by one with each write, and wrap around. The odd ones have one slot, the even ones
/// the other.
struct TwoSlotFormat {
    let magic: UInt64
    let fieldCount: Int
    let slotBytes: Int
    /// Whether the records with odd numbers are in the first slot.
    let beginsWithOdd: Bool

    struct Record {
        var number: UInt64
        var fields: [UInt64]
    }

    /// Offset of the slot for a record.
    func offset(of number: UInt64) -> Int {
        (number % 2 == 1) == beginsWithOdd ? 0 : slotBytes
    }

    /// Returns the bytes of a whole slot.
    func encode(_ record: Record) -> [UInt8] {
        precondition(record.fields.count == fieldCount)
        var slot = ByteList()
        for word in [magic, record.number] + record.fields { slot.add(word) }
        slot.add(CRC32C.of(slot.all))
        return slot.all + [UInt8](repeating: 0, count: slotBytes - slot.all.count)
    }

    /// Returns the record that was written last, or nil if no slot is intact.
    func decode(_ file: UnsafeRawBufferPointer) -> Record? {
        [0, slotBytes].compactMap { record(in: file, at: $0) }
            .max { Int64(bitPattern: $1.number &- $0.number) > 0 }
    }

    private func record(in file: UnsafeRawBufferPointer, at offset: Int) -> Record? {
        let size = 8 * (2 + fieldCount)
        guard file.count >= offset + size + 4 else { return nil }
        let slot = UnsafeRawBufferPointer(rebasing: file[offset..<(offset + size + 4)])
        let number = slot.u64(8)
        guard slot.u64(0) == magic, self.offset(of: number) == offset,
            slot.u32(size) == CRC32C.of(UnsafeRawBufferPointer(rebasing: slot[..<size]))
        else { return nil }
        return Record(number: number, fields: (0..<fieldCount).map { slot.u64(16 + 8 * $0) })
    }
}
