package import RaftModel
internal import V3Model
package import V3Store

/// Takes back the alarms and leases that the database of an etcd 3.4 has from later entries.
///
/// That release saves the database's index, C, only with a change of keys or users. So the file can
/// have changes of alarms and leases after C, and a replay from C would accept what etcd refused:
///
///     … alarm raised … C │ put, refused │ alarm disarmed       the database has no alarm
///                      C │ put, refused │ its lease granted    the database has the lease
///
/// The log up to C tells whether the alarm or the lease was there at C. If that part is released,
/// the later entry is assumed to have had an effect, which is noted as a doubt.
package struct EtcdRewind {
    private enum Subject: Hashable {
        case alarm(member: UInt64, AlarmType)
        case lease(Int64)
    }

    private enum Event {
        case added(Subject)
        case removed(Subject)
        /// A command after C that CORRUPT refuses. With `needsSpace`, NOSPACE does so, too.
        case write(needsSpace: Bool)
        /// A put after C with this lease.
        case attachment(Int64)
    }

    private let databaseIndex: UInt64
    private var events: [(index: UInt64, event: Event)] = []
    private var lastIndex: UInt64 = 0

    package init(databaseIndex: UInt64) { self.databaseIndex = databaseIndex }

    /// Reads the next entry in the order of the log's records. Returns false after etcd's last.
    package mutating func read(_ entry: Entry) -> Bool {
        // A leader's snapshot has replaced the entries of a gap, whose effects are unknown.
        if entry.index - min(entry.index, lastIndex) > 1 { events.removeAll() }
        while let last = events.last, last.index >= entry.index { events.removeLast() }
        lastIndex = entry.index
        let kind = LogCommand(entry.data)
        guard kind != .adoption else { return false }
        guard entry.kind == .normal, kind == .v3,
            let command = try? V3Entry.decode(entry.data).command
        else { return true }
        if entry.index > databaseIndex {
            events += Self.uses(of: command).map { (entry.index, $0) }
        }
        if let change = Self.change(by: command) { events.append((entry.index, change)) }
        return true
    }

    /// Returns the store as of C, and the entries whose effect the entries read leave open.
    package func rewind(_ keys: RevisionView) -> (keys: RevisionView, doubts: [EtcdDoubt]) {
        var isPresentAtC: [Subject: Bool] = [:]
        var changed: Set<Subject> = []
        var (firstWrite, firstGrowth) = (UInt64?.none, UInt64?.none)
        var firstAttachments: [Int64: UInt64] = [:]
        var (revocations, alarms, doubts) = ([V3Command](), [V3Command](), [EtcdDoubt]())
        for (index, event) in events {
            switch event {
            case .added(let subject) where index <= databaseIndex: isPresentAtC[subject] = true
            case .removed(let subject) where index <= databaseIndex: isPresentAtC[subject] = false
            case .write(let needsSpace):
                firstWrite = firstWrite ?? index
                if needsSpace { firstGrowth = firstGrowth ?? index }
            case .attachment(let id): firstAttachments[id] = firstAttachments[id] ?? index
            case .removed(let subject):
                guard changed.insert(subject).inserted, isPresentAtC[subject] != false,
                    case .alarm(let member, let type) = subject,
                    !keys.alarms.contains(AlarmMember(memberID: member, alarm: type)),
                    let refused = type == .noSpace ? firstGrowth : firstWrite
                else { break }
                alarms.append(.alarm(.init(action: .activate, memberID: member, alarm: type)))
                guard isPresentAtC[subject] == nil else { break }
                doubts.append(EtcdDoubt(index: refused, kind: .beforeDisarm))
            case .added(let subject):
                // A lease with keys was there at C. An alarm would refuse the grant in the replay.
                guard changed.insert(subject).inserted, isPresentAtC[subject] != true,
                    case .lease(let id) = subject, let refused = firstAttachments[id],
                    keys.lease(id) != nil, keys.keyCount(ofLease: id) == 0, keys.alarms.isEmpty
                else { break }
                revocations.append(.leaseRevoke(LeaseRevokeRequest(id: id)))
                guard isPresentAtC[subject] == nil else { break }
                doubts.append(EtcdDoubt(index: refused, kind: .beforeGrant))
            }
        }
        let store = RevisionStore()
        store.restore(keys)
        for command in revocations + alarms { _ = try? store.apply(command) }
        return (store.view, doubts)
    }

    private static func change(by command: V3Command) -> Event? {
        switch command {
        case .leaseGrant(let request): .added(.lease(request.id))
        case .leaseRevoke(let request): .removed(.lease(request.id))
        case .alarm(let request) where request.action == .activate:
            .added(.alarm(member: request.memberID, request.alarm))
        case .alarm(let request) where request.action == .deactivate:
            .removed(.alarm(member: request.memberID, request.alarm))
        default: nil
        }
    }

    private static func uses(of command: V3Command) -> [Event] {
        switch command {
        case .put(let request): uses(of: .put(request) as RequestOp)
        case .txn(let request): uses(of: .txn(request) as RequestOp)
        case .leaseGrant: [.write(needsSpace: true)]
        case .deleteRange, .compaction, .leaseRevoke: [.write(needsSpace: false)]
        case .alarm, .leaseCheckpoint, .auth, .other: []
        }
    }

    /// Decoding has limited the depth.
    private static func uses(of operation: RequestOp) -> [Event] {
        switch operation {
        case .put(let put):
            [.write(needsSpace: true)] + (put.lease == 0 ? [] : [.attachment(put.lease)])
        case .deleteRange: [.write(needsSpace: false)]
        case .txn(let txn): (txn.success + txn.failure).flatMap { uses(of: $0) }
        case .range, .empty: []
        }
    }
}
