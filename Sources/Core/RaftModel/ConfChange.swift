public import ProtoWire

/// A change of the membership, as an entry of kind `.confChange` carries it.
///
///     1 id varint | 2 kind varint | 3 member varint | 4 context bytes, left out when empty
///
/// Source: raftpb.ConfChange, `docs/reference/disk-format.md` §4.2. `id` identifies the waiting
/// proposer. `context` is a member as JSON, for `.add` and `.update`. etcd 3 adds a learner with
/// kind 3.
public struct ConfChange: WireCodable, Equatable {
    public enum Kind: UInt8, Sendable {
        case add = 0
        case remove = 1
        case update = 2
    }

    public var id: UInt64
    public var kind: Kind
    public var member: MemberID
    public var context: [UInt8]
    /// With `.add`: the member gets the log but does not vote. A second `.add` without this flag
    /// makes it a voter.
    public var isLearner = false

    private static let addLearnerKind: UInt64 = 3
    private var wireKind: UInt64 {
        kind == .add && isLearner ? Self.addLearnerKind : UInt64(kind.rawValue)
    }

    public init(id: UInt64 = 0, kind: Kind = .add, member: MemberID = .none, context: [UInt8] = [])
    {
        self.id = id
        self.kind = kind
        self.member = member
        self.context = context
    }

    public func encodedSize(_ dialect: WireDialect) -> Int {
        let fixed =
            WireSize.varintField(1, id) + WireSize.varintField(2, wireKind)
            + WireSize.varintField(3, member.rawValue)
        if context.isEmpty, dialect == .etcd23 { return fixed }
        return fixed + WireSize.bytesField(4, count: context.count)
    }

    public func encode(into writer: inout WireWriter, _ dialect: WireDialect) {
        writer.varintField(1, id)
        writer.varintField(2, wireKind)
        writer.varintField(3, member.rawValue)
        if !context.isEmpty || dialect == .etcd20 { writer.bytesField(4, context) }
    }

    public static func decode(_ bytes: UnsafeRawBufferPointer) throws(WireError) -> ConfChange {
        var change = ConfChange()
        var reader = WireReader(bytes)
        while let field = try reader.nextField() {
            switch field.number {
            case 1: change.id = try reader.varint(of: field)
            case 2:
                let raw = try reader.varint(of: field)
                change.isLearner = raw == addLearnerKind
                let known = UInt8(exactly: raw).flatMap(Kind.init(rawValue:))
                guard let kind = change.isLearner ? .add : known else {
                    throw WireError(.unknownValue(raw, field: 2), at: reader.offset)
                }
                change.kind = kind
            case 3: change.member = MemberID(try reader.varint(of: field))
            case 4: change.context = Array(try reader.bytes(of: field))
            default: try reader.skip(field)
            }
        }
        return change
    }
}
