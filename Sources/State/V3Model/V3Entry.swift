package import ProtoWire

/// A change of the v3 state.
package enum V3Command: Equatable, Sendable {
    case put(PutRequest)
    case deleteRange(DeleteRangeRequest)
    case txn(TxnRequest)
    case compaction(CompactionRequest)
    case leaseGrant(LeaseGrantRequest)
    case leaseRevoke(LeaseRevokeRequest)
    case alarm(AlarmRequest)
    case leaseCheckpoint(LeaseCheckpointRequest)
    indirect case auth(AuthCommand)
    /// An entry of etcd that changes neither keys nor users, such as a listing of roles.
    case other
}

/// The user on whose behalf a command runs. It is empty while auth is off.
package struct Caller: Equatable, Sendable {
    package var username: String
    package var authRevision: UInt64

    package init(username: String = "", authRevision: UInt64 = 0) {
        (self.username, self.authRevision) = (username, authRevision)
    }
}

package struct RequestHeader: WireMessage {
    package var id: UInt64
    package var username: String
    package var authRevision: UInt64

    package init(id: UInt64 = 0, username: String = "", authRevision: UInt64 = 0) {
        self.id = id
        self.username = username
        self.authRevision = authRevision
    }

    package init() { self.init(id: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "ID", &id)
        fields.field(2, "username", &username)
        fields.field(3, "auth_revision", &authRevision)
    }

    package var caller: Caller { Caller(username: username, authRevision: authRevision) }
}

/// The data of a v3 entry in the log: etcd's `InternalRaftRequest`.
package struct V3Entry: WireMessage {
    /// No request of the v2 API has a field with this number.
    package static let headerField = 100

    package var header: RequestHeader
    package var command: V3Command

    package init(header: RequestHeader, command: V3Command) {
        (self.header, self.command) = (header, command)
    }

    package init(_ command: V3Command, by caller: Caller = Caller()) {
        header = RequestHeader(username: caller.username, authRevision: caller.authRevision)
        self.command = command
    }

    package init() { self.init(.other) }

    /// An entry holds its request one level deeper, and must take all that the API has taken.
    package init(
        _ bytes: UnsafeRawBufferPointer, limits: inout DecodingLimits
    ) throws(MessageError) {
        self.init()
        limits.depthLeft += 1
        defer { limits.depthLeft -= 1 }
        try FieldCoder.read(bytes, into: &self, limits: &limits)
    }

    // Callers know the type, and would otherwise get the generic forms.
    package var encodedSize: Int { FieldCoder.measure(self) }
    package func encode(to writer: inout WireWriter) { FieldCoder.write(self, to: &writer) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(4, "put", choice: &command, V3Command.put) {
            if case .put(let value) = $0 { value } else { nil }
        }
        fields.field(5, "delete_range", choice: &command, V3Command.deleteRange) {
            if case .deleteRange(let value) = $0 { value } else { nil }
        }
        fields.field(6, "txn", choice: &command, V3Command.txn) {
            if case .txn(let value) = $0 { value } else { nil }
        }
        fields.field(7, "compaction", choice: &command, V3Command.compaction) {
            if case .compaction(let value) = $0 { value } else { nil }
        }
        fields.field(8, "lease_grant", choice: &command, V3Command.leaseGrant) {
            if case .leaseGrant(let value) = $0 { value } else { nil }
        }
        fields.field(9, "lease_revoke", choice: &command, V3Command.leaseRevoke) {
            if case .leaseRevoke(let value) = $0 { value } else { nil }
        }
        fields.field(10, "alarm", choice: &command, V3Command.alarm) {
            if case .alarm(let value) = $0 { value } else { nil }
        }
        fields.field(11, "lease_checkpoint", choice: &command, V3Command.leaseCheckpoint) {
            if case .leaseCheckpoint(let value) = $0 { value } else { nil }
        }
        fields.field(Self.headerField, "header", &header)
        switch command {
        case .other: describeAuth(nil, to: &fields)
        case .auth(let auth): describeAuth(auth, to: &fields)
        default: break
        }
    }

    private mutating func describeAuth(_ old: AuthCommand?, to fields: inout FieldCoder) {
        var auth = old
        AuthCommand.describe(&auth, to: &fields)
        if let auth { command = .auth(auth) }
    }
}

/// The store's answer to a command. Its headers have only a revision.
package enum V3Result: Equatable, Sendable {
    case put(PutResponse)
    case deleteRange(DeleteRangeResponse)
    case txn(TxnResponse)
    case leaseGrant(LeaseGrantResponse)
    case alarm(AlarmResponse)
    case done(revision: Int64)
}
