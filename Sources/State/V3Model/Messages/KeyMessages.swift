package struct RangeRequest: WireMessage {
    package enum SortOrder: Int32, WireEnum {
        case none, ascend, descend
        case unknown = -1

        package static let names = ["NONE", "ASCEND", "DESCEND"]
    }

    package enum SortTarget: Int32, WireEnum {
        case key, version, create, mod, value
        case unknown = -1

        package static let names = ["KEY", "VERSION", "CREATE", "MOD", "VALUE"]
    }

    package var key: [UInt8]
    package var rangeEnd: [UInt8]
    package var limit: Int64
    package var revision: Int64
    package var sortOrder: SortOrder
    package var sortTarget: SortTarget
    package var serializable: Bool
    package var keysOnly: Bool
    package var countOnly: Bool
    package var minModRevision: Int64
    package var maxModRevision: Int64
    package var minCreateRevision: Int64
    package var maxCreateRevision: Int64

    package init(
        key: [UInt8] = [], rangeEnd: [UInt8] = [], limit: Int64 = 0, revision: Int64 = 0,
        sortOrder: SortOrder = .none, sortTarget: SortTarget = .key, serializable: Bool = false,
        keysOnly: Bool = false, countOnly: Bool = false, minModRevision: Int64 = 0,
        maxModRevision: Int64 = 0, minCreateRevision: Int64 = 0, maxCreateRevision: Int64 = 0
    ) {
        self.key = key
        self.rangeEnd = rangeEnd
        self.limit = limit
        self.revision = revision
        self.sortOrder = sortOrder
        self.sortTarget = sortTarget
        self.serializable = serializable
        self.keysOnly = keysOnly
        self.countOnly = countOnly
        self.minModRevision = minModRevision
        self.maxModRevision = maxModRevision
        self.minCreateRevision = minCreateRevision
        self.maxCreateRevision = maxCreateRevision
    }

    package init() { self.init(key: []) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "key", &key)
        fields.field(2, "range_end", &rangeEnd)
        fields.field(3, "limit", &limit)
        fields.field(4, "revision", &revision)
        fields.field(5, "sort_order", &sortOrder)
        fields.field(6, "sort_target", &sortTarget)
        fields.field(7, "serializable", &serializable)
        fields.field(8, "keys_only", &keysOnly)
        fields.field(9, "count_only", &countOnly)
        fields.field(10, "min_mod_revision", &minModRevision)
        fields.field(11, "max_mod_revision", &maxModRevision)
        fields.field(12, "min_create_revision", &minCreateRevision)
        fields.field(13, "max_create_revision", &maxCreateRevision)
    }
}

package struct RangeResponse: WireMessage {
    package var header: ResponseHeader
    package var kvs: [KeyValue]
    package var more: Bool
    package var count: Int64

    package init(
        header: ResponseHeader = ResponseHeader(), kvs: [KeyValue] = [], more: Bool = false,
        count: Int64 = 0
    ) {
        self.header = header
        self.kvs = kvs
        self.more = more
        self.count = count
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "kvs", repeated: &kvs)
        fields.field(3, "more", &more)
        fields.field(4, "count", &count)
    }
}

package struct RangeStreamResponse: WireMessage {
    package var rangeResponse: RangeResponse

    package init(rangeResponse: RangeResponse = RangeResponse()) {
        self.rangeResponse = rangeResponse
    }

    package init() { self.init(rangeResponse: RangeResponse()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "range_response", &rangeResponse)
    }
}

package struct PutRequest: WireMessage {
    package var key: [UInt8]
    package var value: [UInt8]
    package var lease: Int64
    package var prevKv: Bool
    package var ignoreValue: Bool
    package var ignoreLease: Bool

    package init(
        key: [UInt8] = [], value: [UInt8] = [], lease: Int64 = 0, prevKv: Bool = false,
        ignoreValue: Bool = false, ignoreLease: Bool = false
    ) {
        self.key = key
        self.value = value
        self.lease = lease
        self.prevKv = prevKv
        self.ignoreValue = ignoreValue
        self.ignoreLease = ignoreLease
    }

    package init() { self.init(key: []) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "key", &key)
        fields.field(2, "value", &value)
        fields.field(3, "lease", &lease)
        fields.field(4, "prev_kv", &prevKv)
        fields.field(5, "ignore_value", &ignoreValue)
        fields.field(6, "ignore_lease", &ignoreLease)
    }
}

package struct PutResponse: WireMessage {
    package var header: ResponseHeader
    package var prevKv: KeyValue?

    package init(header: ResponseHeader = ResponseHeader(), prevKv: KeyValue? = nil) {
        self.header = header
        self.prevKv = prevKv
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "prev_kv", optional: &prevKv)
    }
}

package struct DeleteRangeRequest: WireMessage {
    package var key: [UInt8]
    package var rangeEnd: [UInt8]
    package var prevKv: Bool

    package init(key: [UInt8] = [], rangeEnd: [UInt8] = [], prevKv: Bool = false) {
        self.key = key
        self.rangeEnd = rangeEnd
        self.prevKv = prevKv
    }

    package init() { self.init(key: []) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "key", &key)
        fields.field(2, "range_end", &rangeEnd)
        fields.field(3, "prev_kv", &prevKv)
    }
}

package struct DeleteRangeResponse: WireMessage {
    package var header: ResponseHeader
    package var deleted: Int64
    package var prevKvs: [KeyValue]

    package init(
        header: ResponseHeader = ResponseHeader(), deleted: Int64 = 0, prevKvs: [KeyValue] = []
    ) {
        self.header = header
        self.deleted = deleted
        self.prevKvs = prevKvs
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "deleted", &deleted)
        fields.field(3, "prev_kvs", repeated: &prevKvs)
    }
}

package struct CompactionRequest: WireMessage {
    package var revision: Int64
    package var physical: Bool

    package init(revision: Int64 = 0, physical: Bool = false) {
        self.revision = revision
        self.physical = physical
    }

    package init() { self.init(revision: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "revision", &revision)
        fields.field(2, "physical", &physical)
    }
}

package typealias CompactionResponse = HeaderResponse
