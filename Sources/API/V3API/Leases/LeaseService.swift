import ClientPort
import GRPCServer
import MemberEngine
import Platform
import StateMachine
import V3Model
import V3Store

/// `etcdserverpb.Lease`. Grants and revocations go through the log. The leader counts the time, and
/// answers questions about it: see `LeaderQuestion`.
final class LeaseService: V3Service {
    /// The memory for one lease while the list is sorted.
    private static let listedLeaseBytes = 160

    private unowned let v3: V3Loop

    init(_ v3: V3Loop) { self.v3 = v3 }

    var methods: [String: Method] {
        [
            "/etcdserverpb.Lease/LeaseGrant": v3.unary(grant),
            "/etcdserverpb.Lease/LeaseRevoke": v3.unary(revoke),
            "/etcdserverpb.Lease/LeaseKeepAlive": .streaming(keepAlive),
            "/etcdserverpb.Lease/LeaseTimeToLive": v3.unary(timeToLive),
            "/etcdserverpb.Lease/LeaseLeases": v3.unary(list),
        ]
    }

    /// A shorter lease could run out during an election. In seconds.
    private var ttlMin: Int64 {
        let timing = v3.member.configuration
        let election = timing.electionTimeout.inNanoseconds
        return (election / 2 * 3 + 999_999_999) / 1_000_000_000
    }

    private func grant(
        _ call: any Call, _ request: LeaseGrantRequest, _ caller: Caller
    ) throws(V3Error) {
        try v3.outline.users.authorizeUser(caller)
        guard request.ttl <= Lease.ttlMax else { throw .leaseTTLTooLarge }
        let id = request.id == 0 ? Int64.random(in: 1 ... .max) : request.id
        let grant = LeaseGrantRequest(ttl: max(request.ttl, ttlMin), id: id)
        v3.propose(.leaseGrant(grant), by: caller, for: call) {
            [v3] call, result throws(V3Error) in
            guard case .ready(.leaseGrant(var response)) = result else { throw .timedOut }
            response.header = v3.header(revision: response.header.revision)
            call.reply(response)
        }
    }

    private func revoke(_ call: any Call, _ request: LeaseRevokeRequest, _ caller: Caller) {
        v3.propose(.leaseRevoke(request), by: caller, for: call) {
            [v3] call, result throws(V3Error) in
            guard case .ready(.done(let revision)) = result else { throw .timedOut }
            call.reply(HeaderResponse(header: v3.header(revision: revision)))
        }
    }

    // MARK: - Time

    private func keepAlive(_ call: any Call) -> any CallHandler {
        if call.metadata.requiresLeader { v3.service(LeaderRequirement.self)?.add(call) }
        call.attempt { () throws(V3Error) in try v3.admit(call) }
        return KeepAliveStream(call, v3)
    }

    private func timeToLive(
        _ call: any Call, _ request: LeaseTimeToLiveRequest, _ caller: Caller
    ) throws(V3Error) {
        try v3.outline.users.authorizeUser(caller)
        v3.read(isSerializable: false, for: call) { [v3] view throws(V3Error) in
            let header = v3.header(revision: view.keys.revision)
            let missing = LeaseTimeToLiveResponse(header: header, id: request.id, ttl: -1)
            guard let lease = view.keys.lease(request.id) else { return call.reply(missing) }
            if request.keys { try view.authorize(readingKeysOf: lease.id, by: caller) }
            v3.ask(.timeOfLease(lease.id), for: call) { seconds in
                guard seconds != LeaderQuestion.noLease else { return call.reply(missing) }
                let found = LeaseTimeToLiveResponse(
                    header: header, id: lease.id, ttl: seconds, grantedTTL: lease.ttl)
                guard request.keys else { return call.reply(found) }
                v3.walk(keysCount: view.keys.keyCount(ofLease: lease.id), for: call) {
                    LargeResponse(found, keys: view.keys.keys(ofLease: lease.id, from: []))
                } then: {
                    $0.reply(to: call)
                }
            }
        }
    }

    // MARK: - The list

    private func list(_ call: any Call, _ request: EmptyMessage, _ caller: Caller) throws(V3Error) {
        try v3.outline.users.authorizeUser(caller)
        v3.read(isSerializable: false, for: call) { [self] view in
            v3.inspect(for: call, { $0.v3.leaseDeadlines }) { [self] deadlines in
                list(view, deadlines, for: call, by: caller)
            }
        }
    }

    private func list(
        _ view: V3View, _ deadlines: [LeaseDeadlines.Deadline], for call: any Call,
        by caller: Caller
    ) {
        let (count, header) = (view.keys.leaseCount, v3.header(revision: view.keys.revision))
        let memory = v3.makeMemoryShare()
        // The next renewal copies the deadlines, while this call may wait for its walk.
        let copyBytes = deadlines.count * MemoryLayout<LeaseDeadlines.Deadline>.stride
        do { try memory.requireAtMost(copyBytes) } catch { return call.finish(error) }
        v3.walk(keysCount: count, for: call) { () throws(V3Error) in
            for lease in view.keys.leases {
                try view.authorize(readingKeysOf: lease.id, by: caller)
            }
            try memory.requireAtMost(count * Self.listedLeaseBytes)
            let leases = Self.soonestFirst(view.keys, deadlines)
            var response = LargeResponse()
            response.append(fieldsOf: LeaseLeasesResponse(header: header, leases: leases))
            memory.resize(to: response.size)
            response.memory = memory
            return response
        } then: {
            $0.reply(to: call)
        }
    }

    /// A follower has no deadlines, and goes by the TTLs.
    private static func soonestFirst(
        _ keys: RevisionView, _ deadlines: [LeaseDeadlines.Deadline]
    ) -> [LeaseStatus] {
        let times = Dictionary(deadlines.lazy.map { ($0.id, $0.time) }) { first, _ in first }
        return keys.leases.map { (times[$0.id] ?? .max, $0.ttl, $0.id) }.sorted { $0 < $1 }
            .map { LeaseStatus(id: $0.2) }
    }
}

extension V3View {
    fileprivate func authorize(readingKeysOf lease: Int64, by caller: Caller) throws(V3Error) {
        try users.authorize(readingKeysOf: lease, by: caller) {
            keys.firstKey(ofLease: $0, from: $1)
        }
    }
}

extension LargeResponse {
    fileprivate init(_ response: LeaseTimeToLiveResponse, keys: LeaseKeyCursor) {
        self.init()
        append(fieldsOf: response)
        append(keys, field: 5)
    }
}
