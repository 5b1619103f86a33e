package struct LockRequest: WireMessage {
    package var name: [UInt8]
    package var lease: Int64

    package init(name: [UInt8] = [], lease: Int64 = 0) {
        self.name = name
        self.lease = lease
    }

    package init() { self.init(name: []) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
        fields.field(2, "lease", &lease)
    }
}

package struct LockResponse: WireMessage {
    package var header: ResponseHeader
    package var key: [UInt8]

    package init(header: ResponseHeader = ResponseHeader(), key: [UInt8] = []) {
        self.header = header
        self.key = key
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "key", &key)
    }
}

package struct UnlockRequest: WireMessage {
    package var key: [UInt8]

    package init(key: [UInt8] = []) {
        self.key = key
    }

    package init() { self.init(key: []) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "key", &key)
    }
}

package struct LeaderKey: WireMessage {
    package var name: [UInt8]
    package var key: [UInt8]
    package var rev: Int64
    package var lease: Int64

    package init(name: [UInt8] = [], key: [UInt8] = [], rev: Int64 = 0, lease: Int64 = 0) {
        self.name = name
        self.key = key
        self.rev = rev
        self.lease = lease
    }

    package init() { self.init(name: []) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
        fields.field(2, "key", &key)
        fields.field(3, "rev", &rev)
        fields.field(4, "lease", &lease)
    }
}

package struct CampaignRequest: WireMessage {
    package var name: [UInt8]
    package var lease: Int64
    package var value: [UInt8]

    package init(name: [UInt8] = [], lease: Int64 = 0, value: [UInt8] = []) {
        self.name = name
        self.lease = lease
        self.value = value
    }

    package init() { self.init(name: []) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
        fields.field(2, "lease", &lease)
        fields.field(3, "value", &value)
    }
}

package struct CampaignResponse: WireMessage {
    package var header: ResponseHeader
    package var leader: LeaderKey?

    package init(header: ResponseHeader = ResponseHeader(), leader: LeaderKey? = nil) {
        self.header = header
        self.leader = leader
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "leader", optional: &leader)
    }
}

package struct LeaderRequest: WireMessage {
    package var name: [UInt8]

    package init(name: [UInt8] = []) {
        self.name = name
    }

    package init() { self.init(name: []) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "name", &name)
    }
}

package struct LeaderResponse: WireMessage {
    package var header: ResponseHeader
    package var kv: KeyValue?

    package init(header: ResponseHeader = ResponseHeader(), kv: KeyValue? = nil) {
        self.header = header
        self.kv = kv
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "kv", optional: &kv)
    }
}

package struct ResignRequest: WireMessage {
    package var leader: LeaderKey?

    package init(leader: LeaderKey? = nil) {
        self.leader = leader
    }

    package init() { self.init(leader: nil) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "leader", optional: &leader)
    }
}

package struct ProclaimRequest: WireMessage {
    package var leader: LeaderKey?
    package var value: [UInt8]

    package init(leader: LeaderKey? = nil, value: [UInt8] = []) {
        self.leader = leader
        self.value = value
    }

    package init() { self.init(leader: nil) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "leader", optional: &leader)
        fields.field(2, "value", &value)
    }
}

package typealias UnlockResponse = HeaderResponse
package typealias ResignResponse = HeaderResponse
package typealias ProclaimResponse = HeaderResponse
