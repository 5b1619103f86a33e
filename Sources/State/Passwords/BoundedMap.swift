/// A dictionary that evicts approximately the least recently used entries.
///
/// Entries are in a young or an old half. Access moves an entry to the young half. When that is
/// full, it becomes the old half, and the previous old half is dropped.
///
/// It is inlinable, because each authenticated call searches one.
@usableFromInline
package struct BoundedMap<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    @usableFromInline var young: [Key: Value] = [:]
    @usableFromInline var old: [Key: Value] = [:]
    private let halfMax: Int

    package init(entriesMax: Int) {
        precondition(entriesMax >= 2, "there are two halves")
        halfMax = entriesMax / 2
    }

    var count: Int { young.count + old.count }

    @inlinable
    package subscript(key: Key) -> Value? {
        mutating get {
            if let value = young[key] { return value }
            guard let value = old.removeValue(forKey: key) else { return nil }
            insert(value, key)
            return value
        }
        set {
            old[key] = nil
            if let newValue { insert(newValue, key) } else { young[key] = nil }
        }
    }

    @usableFromInline
    mutating func insert(_ value: Value, _ key: Key) {
        if young.count >= halfMax, young[key] == nil {
            (old, young) = (young, [:])
        }
        young[key] = value
    }
}
