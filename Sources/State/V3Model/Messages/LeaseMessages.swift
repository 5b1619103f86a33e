package struct LeaseGrantRequest: WireMessage {
    package var ttl: Int64
    package var id: Int64

    package init(ttl: Int64 = 0, id: Int64 = 0) {
        self.ttl = ttl
        self.id = id
    }

    package init() { self.init(ttl: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "TTL", &ttl)
        fields.field(2, "ID", &id)
    }
}

package struct LeaseGrantResponse: WireMessage {
    package var header: ResponseHeader
    package var id: Int64
    package var ttl: Int64
    package var error: String

    package init(
        header: ResponseHeader = ResponseHeader(), id: Int64 = 0, ttl: Int64 = 0, error: String = ""
    ) {
        self.header = header
        self.id = id
        self.ttl = ttl
        self.error = error
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "ID", &id)
        fields.field(3, "TTL", &ttl)
        fields.field(4, "error", &error)
    }
}

package struct LeaseRevokeRequest: WireMessage {
    package var id: Int64

    package init(id: Int64 = 0) {
        self.id = id
    }

    package init() { self.init(id: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "ID", &id)
    }
}

package typealias LeaseRevokeResponse = HeaderResponse

package struct LeaseCheckpoint: WireMessage {
    package var id: Int64
    package var remainingTTL: Int64

    package init(id: Int64 = 0, remainingTTL: Int64 = 0) {
        self.id = id
        self.remainingTTL = remainingTTL
    }

    package init() { self.init(id: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "ID", &id)
        fields.field(2, "remaining_TTL", &remainingTTL)
    }
}

package struct LeaseCheckpointRequest: WireMessage {
    package var checkpoints: [LeaseCheckpoint]

    package init(checkpoints: [LeaseCheckpoint] = []) {
        self.checkpoints = checkpoints
    }

    package init() { self.init(checkpoints: []) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "checkpoints", repeated: &checkpoints)
    }
}

package struct LeaseKeepAliveRequest: WireMessage {
    package var id: Int64

    package init(id: Int64 = 0) {
        self.id = id
    }

    package init() { self.init(id: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "ID", &id)
    }
}

package struct LeaseKeepAliveResponse: WireMessage {
    package var header: ResponseHeader
    package var id: Int64
    package var ttl: Int64

    package init(header: ResponseHeader = ResponseHeader(), id: Int64 = 0, ttl: Int64 = 0) {
        self.header = header
        self.id = id
        self.ttl = ttl
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "ID", &id)
        fields.field(3, "TTL", &ttl)
    }
}

package struct LeaseTimeToLiveRequest: WireMessage {
    package var id: Int64
    package var keys: Bool

    package init(id: Int64 = 0, keys: Bool = false) {
        self.id = id
        self.keys = keys
    }

    package init() { self.init(id: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "ID", &id)
        fields.field(2, "keys", &keys)
    }
}

package struct LeaseTimeToLiveResponse: WireMessage {
    package var header: ResponseHeader
    package var id: Int64
    package var ttl: Int64
    package var grantedTTL: Int64
    package var keys: [[UInt8]]

    package init(
        header: ResponseHeader = ResponseHeader(), id: Int64 = 0, ttl: Int64 = 0,
        grantedTTL: Int64 = 0, keys: [[UInt8]] = []
    ) {
        self.header = header
        self.id = id
        self.ttl = ttl
        self.grantedTTL = grantedTTL
        self.keys = keys
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "ID", &id)
        fields.field(3, "TTL", &ttl)
        fields.field(4, "grantedTTL", &grantedTTL)
        fields.field(5, "keys", repeated: &keys)
    }
}

package typealias LeaseLeasesRequest = EmptyMessage

package struct LeaseStatus: WireMessage {
    package var id: Int64

    package init(id: Int64 = 0) {
        self.id = id
    }

    package init() { self.init(id: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "ID", &id)
    }
}

package struct LeaseLeasesResponse: WireMessage {
    package var header: ResponseHeader
    package var leases: [LeaseStatus]

    package init(header: ResponseHeader = ResponseHeader(), leases: [LeaseStatus] = []) {
        self.header = header
        self.leases = leases
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "leases", repeated: &leases)
    }
}
