internal import V3Model
internal import V3Store

/// Keys for a response. They can be read more than once, and on any thread.
struct KeyList: Sendable {
    enum Source: Sendable {
        case array([KeyValue])
        /// The first `count` keys of the cursor.
        indirect case run(KeyCursor, count: Int)
    }

    private let source: Source
    private let isKeysOnly: Bool

    init(_ source: Source, isKeysOnly: Bool = false) {
        (self.source, self.isKeysOnly) = (source, isKeysOnly)
    }

    struct Reader {
        fileprivate var array: ArraySlice<KeyValue> = []
        fileprivate var cursor: KeyCursor?
        fileprivate(set) var countLeft: Int
        fileprivate let isKeysOnly: Bool

        mutating func next() -> KeyValue? {
            guard countLeft > 0, let kv = cursor?.next() ?? array.popFirst() else {
                countLeft = 0
                return nil
            }
            countLeft -= 1
            return isKeysOnly ? kv.withoutValue : kv
        }
    }

    func makeReader() -> Reader {
        switch source {
        case .array(let keys):
            Reader(array: keys[...], countLeft: keys.count, isKeysOnly: isKeysOnly)
        case .run(let cursor, let count):
            Reader(cursor: cursor, countLeft: count, isKeysOnly: isKeysOnly)
        }
    }
}
