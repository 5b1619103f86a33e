/// A map from the hashes of keys to their dropped events. Entries are only removed all at once.
///
/// Each write of a store with a full history searches two of these tables, and so does each entry
/// that a start replays. `Dictionary` would hash the hashes again, and write each new entry to a
/// random place in memory.
///
///     slots   tag and position of an element, or 0    linear probing, at most half full
///     all     the elements, in the order in which they were added
struct KeyTable: Sendable {
    typealias Element = (key: UInt64, entry: DroppedLevel.Entry)

    /// Differs in each process, so that no client can choose keys that share a slot. No result
    /// depends on it.
    private static let multiplier = UInt64(truncatingIfNeeded: 0.hashValue) | 1
    private static let slotsMin = 8
    /// The low bits of a slot are the element's position plus one, and the others are its tag.
    private static let positionMask: UInt64 = 0xffff_ffff

    private(set) var all: [Element] = []
    private var slots = [UInt64](repeating: 0, count: Self.slotsMin)

    var count: Int { all.count }

    subscript(key: UInt64) -> DroppedLevel.Entry? {
        search(key).position.map { all[$0].entry }
    }

    mutating func set(_ key: UInt64, _ entry: DroppedLevel.Entry) {
        let (slot, position) = search(key)
        if let position {
            all[position].entry = entry
            return
        }
        all.append((key, entry))
        slots[slot] = Self.tag(of: key) | UInt64(all.count)
        if all.count > slots.count / 2 { grow() }
    }

    /// Keeps the memory.
    mutating func removeAll() {
        all.removeAll(keepingCapacity: true)
        slots.withUnsafeMutableBufferPointer { $0.update(repeating: 0) }
    }

    @inline(__always)
    private static func tag(of key: UInt64) -> UInt64 {
        ((key ^ key >> 32) &* multiplier) & ~positionMask
    }

    /// Returns the key's slot and position, or the free slot where it belongs.
    @inline(__always)
    private func search(_ key: UInt64) -> (slot: Int, position: Int?) {
        let tag = Self.tag(of: key)
        var slot = Int(tag &>> UInt64(slots.count.leadingZeroBitCount + 1))
        while slots[slot] != 0 {
            let position = Int(slots[slot] & Self.positionMask) - 1
            if slots[slot] & ~Self.positionMask == tag, all[position].key == key {
                return (slot, position)
            }
            slot = (slot + 1) & (slots.count - 1)
        }
        return (slot, nil)
    }

    private mutating func grow() {
        slots = [UInt64](repeating: 0, count: 2 * slots.count)
        for (position, element) in all.enumerated() {
            slots[search(element.key).slot] = Self.tag(of: element.key) | UInt64(position + 1)
        }
    }
}
