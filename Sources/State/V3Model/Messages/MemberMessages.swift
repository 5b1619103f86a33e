/// etcd's message `Member`.
package struct MemberInfo: WireMessage {
    package var id: UInt64
    package var name: String
    package var peerURLs: [String]
    package var clientURLs: [String]
    package var isLearner: Bool

    package init(
        id: UInt64 = 0, name: String = "", peerURLs: [String] = [], clientURLs: [String] = [],
        isLearner: Bool = false
    ) {
        self.id = id
        self.name = name
        self.peerURLs = peerURLs
        self.clientURLs = clientURLs
        self.isLearner = isLearner
    }

    package init() { self.init(id: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "ID", &id)
        fields.field(2, "name", &name)
        fields.field(3, "peerURLs", repeated: &peerURLs)
        fields.field(4, "clientURLs", repeated: &clientURLs)
        fields.field(5, "isLearner", &isLearner)
    }
}

package struct MemberAddRequest: WireMessage {
    package var peerURLs: [String]
    package var isLearner: Bool

    package init(peerURLs: [String] = [], isLearner: Bool = false) {
        self.peerURLs = peerURLs
        self.isLearner = isLearner
    }

    package init() { self.init(peerURLs: []) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "peerURLs", repeated: &peerURLs)
        fields.field(2, "isLearner", &isLearner)
    }
}

package struct MemberAddResponse: WireMessage {
    package var header: ResponseHeader
    package var member: MemberInfo
    package var members: [MemberInfo]

    package init(
        header: ResponseHeader = ResponseHeader(), member: MemberInfo = MemberInfo(),
        members: [MemberInfo] = []
    ) {
        self.header = header
        self.member = member
        self.members = members
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "member", &member)
        fields.field(3, "members", repeated: &members)
    }
}

package struct MemberRemoveRequest: WireMessage {
    package var id: UInt64

    package init(id: UInt64 = 0) {
        self.id = id
    }

    package init() { self.init(id: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "ID", &id)
    }
}

package struct MemberUpdateRequest: WireMessage {
    package var id: UInt64
    package var peerURLs: [String]

    package init(id: UInt64 = 0, peerURLs: [String] = []) {
        self.id = id
        self.peerURLs = peerURLs
    }

    package init() { self.init(id: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "ID", &id)
        fields.field(2, "peerURLs", repeated: &peerURLs)
    }
}

package struct MemberListRequest: WireMessage {
    package var linearizable: Bool

    package init(linearizable: Bool = false) {
        self.linearizable = linearizable
    }

    package init() { self.init(linearizable: false) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "linearizable", &linearizable)
    }
}

package struct MemberPromoteRequest: WireMessage {
    package var id: UInt64

    package init(id: UInt64 = 0) {
        self.id = id
    }

    package init() { self.init(id: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "ID", &id)
    }
}

package struct MemberListResponse: WireMessage {
    package var header: ResponseHeader
    package var members: [MemberInfo]

    package init(header: ResponseHeader = ResponseHeader(), members: [MemberInfo] = []) {
        self.header = header
        self.members = members
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "members", repeated: &members)
    }
}

package typealias MemberRemoveResponse = MemberListResponse
package typealias MemberUpdateResponse = MemberListResponse
package typealias MemberPromoteResponse = MemberListResponse
