package struct ResponseHeader: WireMessage {
    package var clusterID: UInt64
    package var memberID: UInt64
    package var revision: Int64
    package var raftTerm: UInt64

    package init(
        clusterID: UInt64 = 0, memberID: UInt64 = 0, revision: Int64 = 0, raftTerm: UInt64 = 0
    ) {
        self.clusterID = clusterID
        self.memberID = memberID
        self.revision = revision
        self.raftTerm = raftTerm
    }

    package init() { self.init(clusterID: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "cluster_id", &clusterID)
        fields.field(2, "member_id", &memberID)
        fields.field(3, "revision", &revision)
        fields.field(4, "raft_term", &raftTerm)
    }

    package var isOmitted: Bool { self == ResponseHeader() }
}

/// A message without fields.
package struct EmptyMessage: WireMessage {
    package init() {}

    package mutating func describe(to fields: inout FieldCoder) {}
}

/// An answer that has only a header.
package struct HeaderResponse: WireMessage {
    package var header: ResponseHeader

    package init(header: ResponseHeader = ResponseHeader()) {
        self.header = header
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
    }
}
