package import V3Model

/// The writer of the v3 key space. It changes in place what no view shares.
package final class RevisionStore {
    /// The newest version. Taking it costs O(1).
    package private(set) var view = RevisionView()

    package init() {}

    package func restore(_ view: RevisionView) { self.view = view }

    /// Applies a command wholly, or throws etcd's refusal and changes nothing.
    package func apply(_ command: V3Command, ignoresNoSpace: Bool = false) throws(V3Error)
        -> V3Result
    {
        if !view.alarms.isEmpty { try view.checkAlarms(for: command, ignoresNoSpace) }
        return try view.apply(command)
    }

    /// Returns the command in a form that goes in steps, or nil if it has none.
    package func deletion(by command: V3Command) -> LongDeletion? {
        // Passing the view copies it, which a put should not pay for.
        switch command {
        case .deleteRange, .leaseRevoke: LongDeletion(command, in: view)
        default: nil
        }
    }

    // A caller in another module would copy the whole view for these.
    package var bytesCount: Int { view.bytesCount }
    package func hasAlarm(_ type: AlarmType) -> Bool { view.hasAlarm(type) }

    package var needsTidying: Bool { view.space.history.needsTidying }

    /// Frees what compactions have dropped, which no read, size or hash can notice. `budget` counts
    /// changes, each of which takes up to a microsecond. A call may overdraw it by 31.
    package func tidy(budget: inout Int) { view.space.tidy(budget: &budget) }
}

extension RevisionView {
    fileprivate mutating func apply(_ command: V3Command) throws(V3Error) -> V3Result {
        var step = Step(revision)
        switch command {
        case .put(let request):
            try checkLease(of: request)
            try checkKey(of: request)
            return .put(step.put(request, in: &self))
        case .deleteRange(let request):
            return .deleteRange(step.delete(request, in: &self))
        case .txn(let request):
            return .txn(try step.run(request, in: &self))
        case .compaction(let request):
            if request.revision <= compactRevision { throw .compacted }
            if request.revision > revision { throw .futureRevision }
            space.compact(at: request.revision)
        case .leaseGrant(let request):
            return .leaseGrant(try grant(request))
        case .leaseRevoke(let request):
            guard lease(request.id) != nil else { throw .leaseNotFound }
            for key in keys(ofLease: request.id) { key.withKey { step.delete($0, in: &self) } }
            leaseTable.remove(request.id)
        case .leaseCheckpoint(let request):
            for checkpoint in request.checkpoints { leaseTable.checkpoint(checkpoint) }
        case .alarm(let request):
            let alarms = try alarmTable.apply(request)
            return .alarm(AlarmResponse(header: header, alarms: alarms))
        case .auth, .other:
            break
        }
        return .done(revision: revision)
    }

    fileprivate func checkAlarms(for command: V3Command, _ ignoresNoSpace: Bool) throws(V3Error) {
        let needsSpace: Bool
        switch command {
        case .put, .leaseGrant:
            needsSpace = true
        case .txn(let request):
            // etcd overlooks nested puts, and a replay of its log must apply what it has applied.
            needsSpace = [request.success, request.failure].joined().contains {
                if case .put = $0 { true } else { false }
            }
        case .deleteRange, .compaction, .leaseRevoke:
            needsSpace = false
        case .leaseCheckpoint, .alarm, .auth, .other:
            return
        }
        if hasAlarm(.corrupt) { throw .corrupt }
        if needsSpace, !ignoresNoSpace, hasAlarm(.noSpace) { throw .noSpace }
    }

    private mutating func grant(_ request: LeaseGrantRequest) throws(V3Error) -> LeaseGrantResponse
    {
        guard request.id != 0 else { throw .leaseNotFound }
        guard request.ttl <= Lease.ttlMax else { throw .leaseTTLTooLarge }
        guard lease(request.id) == nil else { throw .leaseExists }
        leaseTable.grant(Lease(id: request.id, ttl: request.ttl))
        return LeaseGrantResponse(header: header, id: request.id, ttl: request.ttl)
    }
}
