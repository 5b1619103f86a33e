package import ProtoWire

/// One message of a client on a watch stream.
package enum WatchRequest: WireMessage {
    case empty
    case create(WatchCreateRequest)
    case cancel(WatchCancelRequest)
    case progress(EmptyMessage)

    package init() { self = .empty }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "create_request", choice: &self, Self.create) {
            if case .create(let value) = $0 { value } else { nil }
        }
        fields.field(2, "cancel_request", choice: &self, Self.cancel) {
            if case .cancel(let value) = $0 { value } else { nil }
        }
        fields.field(3, "progress_request", choice: &self, Self.progress) {
            if case .progress(let value) = $0 { value } else { nil }
        }
    }
}

package struct WatchCreateRequest: WireMessage {
    package enum Filter: Int32, WireEnum {
        case noPut, noDelete
        case unknown = -1

        package static let names = ["NOPUT", "NODELETE"]
    }

    package var key: [UInt8]
    package var rangeEnd: [UInt8]
    package var startRevision: Int64
    package var progressNotify: Bool
    package var filters: [Filter]
    package var prevKv: Bool
    package var watchID: Int64
    package var fragment: Bool

    package init(
        key: [UInt8] = [], rangeEnd: [UInt8] = [], startRevision: Int64 = 0,
        progressNotify: Bool = false, filters: [Filter] = [], prevKv: Bool = false,
        watchID: Int64 = 0, fragment: Bool = false
    ) {
        self.key = key
        self.rangeEnd = rangeEnd
        self.startRevision = startRevision
        self.progressNotify = progressNotify
        self.filters = filters
        self.prevKv = prevKv
        self.watchID = watchID
        self.fragment = fragment
    }

    package init() { self.init(key: []) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "key", &key)
        fields.field(2, "range_end", &rangeEnd)
        fields.field(3, "start_revision", &startRevision)
        fields.field(4, "progress_notify", &progressNotify)
        fields.field(5, "filters", repeated: &filters)
        fields.field(6, "prev_kv", &prevKv)
        fields.field(7, "watch_id", &watchID)
        fields.field(8, "fragment", &fragment)
    }
}

package struct WatchCancelRequest: WireMessage {
    package var watchID: Int64

    package init(watchID: Int64 = 0) {
        self.watchID = watchID
    }

    package init() { self.init(watchID: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "watch_id", &watchID)
    }
}

/// A change of a key. A deletion's `kv` has only the key and the revision.
package struct WatchEvent: WireMessage {
    package enum Kind: Int32, WireEnum {
        case put, delete
        case unknown = -1

        package static let names = ["PUT", "DELETE"]
    }

    package var kind: Kind
    package var kv: KeyValue
    package var prevKv: KeyValue?

    package init(kind: Kind = .put, kv: KeyValue = KeyValue(), prevKv: KeyValue? = nil) {
        self.kind = kind
        self.kv = kv
        self.prevKv = prevKv
    }

    package init() { self.init(kind: .put) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "type", &kind)
        fields.field(2, "kv", &kv)
        fields.field(3, "prev_kv", optional: &prevKv)
    }

    /// Each event is measured three times for each watcher, so it does not use `describe`.
    package var encodedSize: Int {
        (kind.isOmitted ? 0 : WireSize.varintField(1, kind.varint))
            + WireSize.bytesField(2, count: kv.encodedSize)
            + (prevKv.map { WireSize.bytesField(3, count: $0.encodedSize) } ?? 0)
    }

    package func encode(to writer: inout WireWriter) {
        if !kind.isOmitted { writer.varintField(1, kind.varint) }
        writer.bytesField(2, kv.bytes)
        if let prevKv { writer.bytesField(3, prevKv.bytes) }
    }
}

package struct WatchResponse: WireMessage {
    package var header: ResponseHeader
    package var watchID: Int64
    package var created: Bool
    package var canceled: Bool
    package var compactRevision: Int64
    package var cancelReason: String
    package var fragment: Bool
    package var events: [WatchEvent]

    package init(
        header: ResponseHeader = ResponseHeader(), watchID: Int64 = 0, created: Bool = false,
        canceled: Bool = false, compactRevision: Int64 = 0, cancelReason: String = "",
        fragment: Bool = false, events: [WatchEvent] = []
    ) {
        self.header = header
        self.watchID = watchID
        self.created = created
        self.canceled = canceled
        self.compactRevision = compactRevision
        self.cancelReason = cancelReason
        self.fragment = fragment
        self.events = events
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "watch_id", &watchID)
        fields.field(3, "created", &created)
        fields.field(4, "canceled", &canceled)
        fields.field(5, "compact_revision", &compactRevision)
        fields.field(6, "cancel_reason", &cancelReason)
        fields.field(7, "fragment", &fragment)
        fields.field(11, "events", repeated: &events)
    }
}
