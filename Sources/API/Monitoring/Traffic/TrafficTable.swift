/// Counts for the busiest of any number of names, in fixed memory. Used by one thread.
///
/// A name has four possible slots. A new one replaces the least busy of them, whose counts are
/// lost. So a count is never too high, and that of a busy name is nearly exact.
final class TrafficTable {
    struct Slot {
        /// 0 for a slot that was never used.
        var hash: UInt64 = 0
        var bytes = 0
        var calls: UInt32 = 0
        var slowCalls: UInt32 = 0
        var watches: UInt32 = 0
        var tag: UInt8 = 0
        var nameCount: UInt8 = 0
        /// The client that has written most of the bytes, if one has: Boyer and Moore's vote.
        var writer: UInt64 = 0
        var writerLead = 0

        var weight: Int { Int(calls) &+ Int(slowCalls) &+ Int(watches) &+ (bytes &+ 1023) >> 10 }
    }

    /// Longer names are cut, and count together.
    static let nameBytesMax = 160
    private static let ways = 4

    private let slots: UnsafeMutablePointer<Slot>
    private let names: UnsafeMutableRawPointer
    private let count: Int
    private let seed = UInt64.random(in: .min ... .max)

    /// - Parameter count: a power of two.
    init(count: Int) {
        assert(count.nonzeroBitCount == 1 && count >= Self.ways)
        self.count = count
        slots = .allocate(capacity: count)
        slots.initialize(repeating: Slot(), count: count)
        names = .allocate(byteCount: count * Self.nameBytesMax, alignment: 8)
    }

    deinit {
        slots.deallocate()
        names.deallocate()
    }

    /// Returns the slot of a name, and makes one if there is none.
    func slot(for whole: UnsafeRawBufferPointer, tag: UInt8 = 0) -> UnsafeMutablePointer<Slot> {
        let name = UnsafeRawBufferPointer(
            start: whole.baseAddress, count: min(whole.count, Self.nameBytesMax))
        let hash = hash(name, tag)
        if let found = slot(of: hash) { return found }
        let first = firstWay(of: hash)
        var least = first
        for way in first + 1..<first + Self.ways where slots[way].weight < slots[least].weight {
            least = way
        }
        slots[least] = Slot(hash: hash, tag: tag, nameCount: UInt8(truncatingIfNeeded: name.count))
        if let start = name.baseAddress {
            (names + least * Self.nameBytesMax).copyMemory(from: start, byteCount: name.count)
        }
        return slots + least
    }

    /// Returns nil if the name has lost its slot.
    func slot(of hash: UInt64) -> UnsafeMutablePointer<Slot>? {
        let first = firstWay(of: hash)
        for way in first..<first + Self.ways where slots[way].hash == hash { return slots + way }
        return nil
    }

    private func firstWay(of hash: UInt64) -> Int {
        Int(truncatingIfNeeded: hash >> 32) & (count - Self.ways)
    }

    private func hash(_ name: UnsafeRawBufferPointer, _ tag: UInt8) -> UInt64 {
        func mixed(_ state: UInt64, _ word: UInt64) -> UInt64 {
            let product = (state ^ word).multipliedFullWidth(by: 0x9e37_79b9_7f4a_7c15)
            return product.high ^ product.low
        }
        var state = mixed(seed, UInt64(name.count) << 8 | UInt64(tag))
        var (offset, last) = (0, UInt64(0))
        while offset + 8 < name.count {
            state = mixed(state, name.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
            offset += 8
        }
        if name.count >= 8 {
            last = name.loadUnaligned(fromByteOffset: name.count - 8, as: UInt64.self)
        } else {
            for byte in name { last = last << 8 | UInt64(byte) }
        }
        return mixed(mixed(state, last), seed) | 1
    }

    func name(of slot: UnsafeMutablePointer<Slot>) -> String {
        let count = Int(slot.pointee.nameCount)
        let bytes = UnsafeRawBufferPointer(
            start: names + (slot - slots) * Self.nameBytesMax, count: count)
        return String(decoding: bytes, as: UTF8.self) + (count == Self.nameBytesMax ? "…" : "")
    }

    /// Visits the slots that have counts, and clears those. The names stay, for calls under way.
    func drain(_ visit: (UnsafeMutablePointer<Slot>) -> Void) {
        for way in 0..<count where slots[way].weight > 0 {
            visit(slots + way)
            slots[way] = Slot(
                hash: slots[way].hash, tag: slots[way].tag, nameCount: slots[way].nameCount)
        }
    }
}
