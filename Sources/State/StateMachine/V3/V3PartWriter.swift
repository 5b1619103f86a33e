import Cluster
import V3Model
import V3Store

/// Writes the v3 parts of a state, one at a time. See `StateFormat`.
struct V3PartWriter {
    private let view: V3View
    private var records: RecordCursor
    private var leases: any IteratorProtocol<Lease>
    private var users: IndexingIterator<[User]>
    private var roles: IndexingIterator<[Role]>
    private var alarms: IndexingIterator<[AlarmMember]>
    private var isStarted = false
    private var hasRecords = true
    private var lastRevision: Int64 = 0

    init(_ view: V3View) {
        self.view = view
        records = view.keys.records()
        leases = view.keys.leases.makeIterator()
        (users, roles) = (view.users.users.makeIterator(), view.users.roles.makeIterator())
        alarms = view.keys.alarms.makeIterator()
    }

    /// Returns false after the last part.
    mutating func writeNext(to bytes: inout PieceWriter) -> Bool {
        guard isStarted else {
            isStarted = true
            writeBeginning(to: &bytes)
            return true
        }
        if hasRecords, let record = records.next() {
            write(record, to: &bytes)
            return true
        }
        hasRecords = false
        if let lease = leases.next() {
            bytes.byte(StateFormat.Part.lease.rawValue)
            for number in [lease.id, lease.ttl, lease.remainingTTL] { bytes.zigzag(number) }
        } else if let alarm = alarms.next() {
            write(alarm, .alarm, to: &bytes)
        } else if let user = users.next() {
            write(user, .user, to: &bytes)
        } else if let role = roles.next() {
            write(role, .role, to: &bytes)
        } else {
            writeSharedLog(to: &bytes)
            writeEnd(to: &bytes)
            return false
        }
        return true
    }

    private func writeBeginning(to bytes: inout PieceWriter) {
        bytes.byte(StateFormat.Part.v3Begins.rawValue)
        bytes.zigzag(view.keys.compactRevision)
    }

    private mutating func write(_ record: Record, to bytes: inout PieceWriter) {
        bytes.byte((record.isDeletion ? StateFormat.Part.deletion : .version).rawValue)
        bytes.zigzag(record.main &- lastRevision)
        bytes.zigzag(record.sub)
        record.kv.bytes.withUnsafeBytes { bytes.sized($0) }
        lastRevision = record.main
    }

    private func write(
        _ message: some WireMessage, _ part: StateFormat.Part, to bytes: inout PieceWriter
    ) {
        bytes.byte(part.rawValue)
        message.encoded().withUnsafeBytes { bytes.sized($0) }
    }

    private func writeSharedLog(to bytes: inout PieceWriter) {
        guard view.sharedLog != SharedLog() else { return }
        bytes.byte(StateFormat.Part.sharedLog.rawValue)
        let log = view.sharedLog
        let effect = log.alarmEffect == .raised ? "" : "+\(log.alarmEffect.rawValue)"
        for text in [log.release.map { $0.text + effect }, log.downgradeTarget?.description] {
            Array((text ?? "").utf8).withUnsafeBytes { bytes.sized($0) }
        }
        bytes.zigzag(view.sharedLog.flags?.leaseTTLMin ?? -1)
        bytes.zigzag(Int64(view.sharedLog.flags?.learnersMax ?? -1))
    }

    private func writeEnd(to bytes: inout PieceWriter) {
        bytes.byte(StateFormat.Part.v3Ends.rawValue)
        bytes.zigzag(view.keys.revision)
        bytes.varint(view.skipsThrough)
        bytes.byte(view.users.isEnabled ? 1 : 0)
        bytes.varint(view.users.revision)
    }
}
