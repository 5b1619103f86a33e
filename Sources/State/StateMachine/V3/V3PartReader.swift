import Cluster
import V3Model
import V3Store

/// Reads the v3 parts of a state, after `v3Begins`. See `StateFormat`.
struct V3PartReader {
    private var builder: RevisionBuilder
    /// The records of an earlier state, whose bytes are used in place of equal new ones.
    private var earlier: RecordCursor?
    private var nextEarlier: Record?
    private var users: [User] = []
    private var roles: [Role] = []
    private var sharedLog = SharedLog()
    private var lastRevision: Int64 = 0
    private var batch: RecordBatch?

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
        case .sharedLog:
            let texts = [reader.sized(), reader.sized()].map { String(decoding: $0, as: UTF8.self) }
            sharedLog = SharedLog(
                release: EtcdRelease(text: texts[0]), downgradeTarget: SemanticVersion(texts[1]))
            let effect = texts[0].split(separator: "+").last.flatMap { UInt8($0) }
            sharedLog.alarmEffect = effect.flatMap { EtcdAlarmEffect(rawValue: $0) } ?? .raised
            let (ttl, count) = (reader.zigzag(), Int(clamping: reader.zigzag()))
            sharedLog.flags = count < 0 ? nil : .init(leaseTTLMin: ttl, learnersMax: count)
        default: return try readEnd(&reader)
        }
        return nil
    }

    /// Collects the next records in a batch, which `settle` must get back before the last part.
    mutating func beginBatch() { batch = RecordBatch() }

    mutating func endBatch() -> RecordBatch? { batch.take() }

    mutating func settle(_ batch: RecordBatch) throws {
        try builder.add(batch)
        if let failure = batch.failure { throw failure }
    }

    private func message<Message: WireMessage>(_ reader: inout PieceReader) throws -> Message? {
        let bytes = reader.sized()
        return reader.isFine ? try Message.decode(bytes) : nil
    }

    private mutating func readRecord(isDeletion: Bool, _ reader: inout PieceReader) throws {
        let (main, sub, bytes) = (lastRevision &+ reader.zigzag(), reader.zigzag(), reader.sized())
        guard reader.isFine else { return }
        lastRevision = main
        let known = shared(main, sub, bytes)
        if known == nil, batch != nil, reader.isKept {
            batch?.append(main: main, sub: sub, encoded: bytes, isDeletion: isDeletion)
            return
        }
        let kv = try known ?? KeyValue.decode(bytes)
        let record = Record(main: main, sub: sub, kv: kv, isDeletion: isDeletion)
        if batch == nil { try builder.add(record) } else { batch?.append(record) }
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
            skipsThrough: skipsThrough, sharedLog: sharedLog)
    }
}
