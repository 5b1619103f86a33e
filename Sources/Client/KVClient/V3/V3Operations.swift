internal import V3Model

extension KVClient.V3 {
    /// A read, by itself or in a transaction.
    public struct Get: Sendable {
        public enum SortField: Sendable { case key, version, createRevision, modRevision, value }

        public var keys: Keys
        /// The most keys to return; nil for all.
        public var limit: Int?
        /// The revision to read; nil for the newest.
        public var revision: Int64?
        public var sortField = SortField.key
        public var isDescending = false
        /// Whether a member answers from its own state, which needs no quorum and may be stale.
        public var isSerializable = false
        /// Whether the values are left out.
        public var isKeysOnly = false
        /// Whether only ``GetResult/count`` is wanted.
        public var isCountOnly = false

        public init(_ keys: Keys, limit: Int? = nil, revision: Int64? = nil) {
            (self.keys, self.limit, self.revision) = (keys, limit, revision)
        }

        var message: RangeRequest {
            let target: RangeRequest.SortTarget =
                switch sortField {
                case .key: .key
                case .version: .version
                case .createRevision: .create
                case .modRevision: .mod
                case .value: .value
                }
            // Without an order, etcd applies the limit before it sorts.
            let order: RangeRequest.SortOrder =
                isDescending ? .descend : target == .key ? .none : .ascend
            return RangeRequest(
                key: keys.range.key, rangeEnd: keys.range.end, limit: Int64(limit ?? 0),
                revision: revision ?? 0, sortOrder: order, sortTarget: target,
                serializable: isSerializable, keysOnly: isKeysOnly,
                countOnly: isCountOnly || (limit ?? 1) <= 0)
        }
    }

    public struct GetResult: Equatable, Sendable {
        /// The store's newest revision, also if an older one was read.
        public let revision: Int64
        public let keyValues: [KeyValue]
        /// Whether the limit has cut keys off.
        public let hasMore: Bool
        /// The number of keys in the range, whatever the limit.
        public let count: Int

        init(_ message: RangeResponse) {
            (revision, keyValues) = (message.header.revision, message.kvs.map(KeyValue.init))
            (hasMore, count) = (message.more, Int(message.count))
        }
    }

    /// A write of one key, by itself or in a transaction.
    public struct Put: Sendable {
        public var key: Bytes
        /// nil keeps the value of a key that exists.
        public var value: Bytes?
        /// The lease with which the key ends. nil takes the key off its lease.
        public var lease: LeaseID?
        /// Whether a key that exists keeps its lease. `lease` must be nil.
        public var keepsLease = false
        /// Whether the result has the version that was replaced.
        public var returnsPrevious = false

        public init(_ key: Bytes, _ value: Bytes?, lease: LeaseID? = nil) {
            (self.key, self.value, self.lease) = (key, value, lease)
        }

        var message: PutRequest {
            PutRequest(
                key: key.bytes, value: value?.bytes ?? [], lease: lease?.rawValue ?? 0,
                prevKv: returnsPrevious, ignoreValue: value == nil, ignoreLease: keepsLease)
        }
    }

    public struct PutResult: Equatable, Sendable {
        /// The revision of the write.
        public let revision: Int64
        /// nil if the key is new, or without ``Put/returnsPrevious``.
        public let previous: KeyValue?

        init(_ message: PutResponse) {
            (revision, previous) = (message.header.revision, message.prevKv.map(KeyValue.init))
        }
    }

    public struct DeleteResult: Equatable, Sendable {
        /// The store's revision after the deletion.
        public let revision: Int64
        /// The number of deleted keys.
        public let count: Int
        /// The deleted keys, if they were asked for.
        public let previous: [KeyValue]

        init(_ message: DeleteRangeResponse) {
            (revision, count) = (message.header.revision, Int(message.deleted))
            previous = message.prevKvs.map(KeyValue.init)
        }
    }
}
