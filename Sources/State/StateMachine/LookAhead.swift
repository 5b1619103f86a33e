package import RaftModel
internal import V2Store
internal import V3Store

/// Starts to load the memory that the next entries will touch. Each write to a large store would
/// wait for several nodes in turn. A group that waits for them together takes a sixth less time.
///
/// It changes no state, so a wrong guess only wastes time.
package struct LookAhead {
    /// So many entries are worth one call, and what they touch fits the processor's cache.
    package static let groupCount = 16
    /// Fewer searches do not make up for their second run.
    private static let groupCountMin = 4
    /// The processor's cache holds a store with fewer keys.
    private static let keyCountMin = 2048

    /// They are empty between calls.
    private var v2Paths = KeyGroup()
    private var v3Keys = KeyGroup()

    package init() {}

    /// Prepares for the first `groupCount` entries.
    package mutating func prepare(_ state: MemberState, for entries: ArraySlice<Entry>) {
        guard Self.pays(state, count: entries.count) else { return }
        for entry in entries.prefix(Self.groupCount) { entry.data.withUnsafeBytes { add($0) } }
        prefetch(state)
    }

    /// - Parameter data: returns the data of an entry.
    package mutating func prepare(
        _ state: MemberState, count: Int, data: (Int) -> UnsafeRawBufferPointer
    ) {
        guard Self.pays(state, count: count) else { return }
        for index in 0..<min(count, Self.groupCount) { add(data(index)) }
        prefetch(state)
    }

    private static func pays(_ state: MemberState, count: Int) -> Bool {
        count >= groupCountMin
            && state.v2Store.tree.nodeCount + state.v3.store.keyCount >= keyCountMin
    }

    private mutating func prefetch(_ state: MemberState) {
        v2Paths.drain(ifAtLeast: Self.groupCountMin, into: state.v2Store.prefetch)
        v3Keys.drain(ifAtLeast: Self.groupCountMin, into: state.v3.store.prefetch)
    }

    private mutating func add(_ data: UnsafeRawBufferPointer) {
        guard data.first == 0x08 else {
            return PlainWriteEntry.visitLikelyKeys(in: data) { v3Keys.append($0) }
        }
        // A request of v2 begins with its id, method and path: see `LogCommand`.
        var fields = OrderedFields(data)
        _ = (fields.varint(1), fields.bytes(2))
        if let path = fields.bytes(3) { v2Paths.append(path) }
    }
}

/// Copies of a few keys, in one buffer.
private struct KeyGroup {
    private static let keyBytesMax = 1024

    private var bytes: [UInt8] = []
    private var ranges: [Range<Int>] = []

    mutating func append(_ key: UnsafeRawBufferPointer) {
        let start = bytes.count
        bytes += UnsafeRawBufferPointer(rebasing: key.prefix(Self.keyBytesMax))
        ranges.append(start..<bytes.count)
    }

    mutating func drain(ifAtLeast count: Int, into body: ([UnsafeRawBufferPointer]) -> Void) {
        if ranges.count >= count {
            bytes.withUnsafeBytes { all in body(ranges.map { .init(rebasing: all[$0]) }) }
        }
        bytes.removeAll(keepingCapacity: true)
        ranges.removeAll(keepingCapacity: true)
    }
}
