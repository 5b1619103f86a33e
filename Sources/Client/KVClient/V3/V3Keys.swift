package import V3Model

// Within `KVClient.V3`, its own types hide those of the messages.
typealias WireKeyValue = KeyValue

extension KVClient.V3 {
    /// A key or a value. Both are any bytes, and a string literal stands for its UTF-8.
    public struct Bytes: Hashable, Sendable, Comparable, ExpressibleByStringInterpolation,
        CustomStringConvertible
    {
        public var bytes: [UInt8]

        public init(_ bytes: some Sequence<UInt8>) { self.bytes = Array(bytes) }
        public init(_ text: String) { bytes = Array(text.utf8) }
        public init(stringLiteral text: String) { self.init(text) }

        /// The bytes as text; nil if they are not UTF-8.
        public var text: String? { String(validating: bytes, as: UTF8.self) }
        /// The bytes as text, with U+FFFD for those that are not UTF-8.
        public var description: String { String(decoding: bytes, as: UTF8.self) }

        /// The order of keys in the store.
        public static func < (a: Bytes, b: Bytes) -> Bool {
            a.bytes.lexicographicallyPrecedes(b.bytes)
        }
    }

    /// One key or a range of keys. A string literal stands for one key.
    public struct Keys: Hashable, Sendable, ExpressibleByStringInterpolation {
        package let range: KeyRange

        package init(_ range: KeyRange) { self.range = range }
        public init(stringLiteral key: String) { self = .key(Bytes(key)) }

        public static let all = Keys(KeyRange.all)

        public static func key(_ key: Bytes) -> Keys { Keys(KeyRange(key: key.bytes)) }

        /// The keys that begin with `prefix`.
        public static func prefix(_ prefix: Bytes) -> Keys { Keys(KeyRange(prefix: prefix.bytes)) }

        /// The keys from `first` on, and before `end` unless that is nil.
        public static func from(_ first: Bytes, before end: Bytes? = nil) -> Keys {
            let key = first.bytes.isEmpty ? [0] : first.bytes
            guard let end else { return Keys(KeyRange(key: key, end: [0])) }
            // No key precedes these two ends, which have other meanings on the wire.
            let isLowest = end.bytes.isEmpty || end.bytes == [0]
            return Keys(
                isLowest ? KeyRange(key: [1], end: [1]) : KeyRange(key: key, end: end.bytes))
        }

        /// etcd's `key`: the only key, or the first of the range.
        public var key: Bytes { Bytes(range.key) }
        /// etcd's `range_end`: empty for one key, and a zero byte for a range without end.
        public var rangeEnd: Bytes { Bytes(range.end) }
    }

    /// One version of a key.
    public struct KeyValue: Hashable, Sendable {
        public let key: Bytes
        public let value: Bytes
        /// The revision of the put that made the key.
        public let createRevision: Int64
        /// The revision of this version.
        public let modRevision: Int64
        /// The number of puts since the key was made.
        public let version: Int64
        /// nil if the key has no lease.
        public let lease: LeaseID?

        init(_ kv: WireKeyValue) {
            (key, value, version) = (Bytes(kv.key), Bytes(kv.value), kv.version)
            (createRevision, modRevision) = (kv.createRevision, kv.modRevision)
            lease = kv.lease == 0 ? nil : LeaseID(rawValue: kv.lease)
        }
    }
}
