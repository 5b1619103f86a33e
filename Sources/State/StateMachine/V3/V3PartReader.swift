internal import V3Auth
internal import V3Model
internal import V3Store

/// Reads the v3 parts of a state, after `v3Begins`. See `StateFormat`.
struct V3PartReader {
    private var builder: RevisionBuilder
    /// The records of an earlier state, whose bytes are used in place of equal new ones.
    private var earlier: RecordCursor?
    private var nextEarlier: Record?
    private var users: [User] = []
    private var roles: [Role] = []
    private var lastRevision: Int64 = 0

    init(compactRevision: Int64, sharing view: V3View?) {
        builder = RevisionBuilder(compactRevision: compactRevision)
        earlier = view?.keys.records()
        nextEarlier = earlier?.next()
    }

    /// Reads one part, unless it is incomplete. Returns the state after the last part.
    mutating func read(_ part: StateFormat.Part, _ reader: inout PieceReader) throws -> V3View? {
        switch part {
        case .version, .deletion: try readRecord(isDeletion: part == .deletion, &reader)
        case .lease:
            let (id, ttl, remaining) = (reader.zigzag(), reader.zigzag(), reader.zigzag())
            if reader.isFine { builder.add(Lease(id: id, ttl: ttl, remainingTTL: remaining)) }
        case .alarm: if let alarm: AlarmMember = try message(&reader) { builder.add(alarm) }
        case .user: if let user: User = try message(&reader) { users.append(user) }
        case .role: if let role: Role = try message(&reader) { roles.append(role) }
        default: return try readEnd(&reader)
        }
        return nil
    }

    private func message<Message: WireMessage>(_ reader: inout PieceReader) throws -> Message? {
        let bytes = reader.sized()
        return reader.isFine ? try Message.decode(bytes) : nil
    }

    private mutating func readRecord(isDeletion: Bool, _ reader: inout PieceReader) throws {
        let (main, sub, bytes) = (lastRevision &+ reader.zigzag(), reader.zigzag(), reader.sized())
        guard reader.isFine else { return }
        let kv = try shared(main, sub, bytes) ?? KeyValue.decode(bytes)
        try builder.add(Record(main: main, sub: sub, kv: kv, isDeletion: isDeletion))
        lastRevision = main
    }

    private mutating func shared(
        _ main: Int64, _ sub: Int64, _ bytes: UnsafeRawBufferPointer
    ) -> KeyValue? {
        while let old = nextEarlier, (old.main, old.sub) < (main, sub) {
            nextEarlier = earlier?.next()
        }
        guard let kv = nextEarlier?.kv, kv.bytes.withUnsafeBytes({ $0.isEqual(to: bytes) }) else {
            return nil
        }
        return kv
    }

    private mutating func readEnd(_ reader: inout PieceReader) throws -> V3View? {
        let (revision, skipsThrough) = (reader.zigzag(), reader.varint())
        let (isEnabled, authRevision) = (reader.byte() != 0, reader.varint())
        guard reader.isFine else { return nil }
        return V3View(
            keys: try builder.finish(revision: revision),
            users: UserTable(
                isEnabled: isEnabled, revision: authRevision, users: users, roles: roles),
            skipsThrough: skipsThrough)
    }
}
