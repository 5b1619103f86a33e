import Platform
import TextFormats

/// The order of the children in directories whose names etcd has changed.
///
/// Go sorts names by their bytes, and then writes U+FFFD for each byte that is not UTF-8. So the
/// written names can be out of order, or equal. etcd loads the last of equal ones.
struct ReplacedNames {
    /// A directory's fields that are still to be read.
    struct Order {
        /// The offset of each field, from the last name to the first.
        var offsets: [Int]
        /// The offset of the closing brace.
        let end: Int
    }

    private struct Object {
        static let fieldBytes = 16

        let start: Int
        var fields: [(name: [UInt8], offset: Int)] = []
    }

    /// By the offset after the opening brace.
    private(set) var orders: [Int: Order] = [:]

    init() {}

    /// Searches a store's JSON. Its reader reports any fault.
    init(in bytes: UnsafeRawBufferPointer, within memory: MemoryCeiling) throws(MemoryShortage) {
        var json = JSONPull(bytes)
        var name: [UInt8] = []
        json.expect("{", "an object")
        var open = [Object(start: json.offset)]
        while json.isFine, !open.isEmpty {
            let offset = json.offset
            guard json.nextField(&name) else {
                try record(open.removeLast(), end: offset, within: memory)
                continue
            }
            let (count, capacity) = (
                open[open.count - 1].fields.count, open[open.count - 1].fields.capacity
            )
            if count == capacity { try memory.requireStep(2 * count * Object.fieldBytes) }
            try memory.advance(name.count + Object.fieldBytes)
            open[open.count - 1].fields.append((name, offset))
            if json.take("{") { open.append(Object(start: json.offset)) } else { json.skip() }
        }
    }

    private mutating func record(_ object: Object, end: Int, within memory: MemoryCeiling)
        throws(MemoryShortage)
    {
        guard object.fields.contains(where: { $0.name.contains("\u{FFFD}".utf8) }) else { return }
        // The dictionary, the sorted copy and the sort's buffer take this much.
        try memory.requireStep(8 * object.fields.count * Object.fieldBytes)
        let last = Dictionary(object.fields.map { ($0.name, $0.offset) }) { $1 }
        let sorted = last.sorted { $1.key.lexicographicallyPrecedes($0.key) }
        orders[object.start] = Order(offsets: sorted.map(\.value), end: end)
    }
}
