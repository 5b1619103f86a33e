internal import ClientPort
internal import GRPCServer
internal import MemberEngine
internal import Platform
internal import StateMachine
internal import V3Auth
internal import V3Model
internal import V3Store

/// `etcdserverpb.Lease`. Grants and revocations go through the log. The leader counts the time, and
/// answers questions about it: see `LeaderQuestion`.
final class LeaseService: V3Service {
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
        let election = (timing.heartbeatInterval * timing.electionTicks).inNanoseconds
        return (election / 2 * 3 + 999_999_999) / 1_000_000_000
    }

    private func grant(
        _ call: any Call, _ request: LeaseGrantRequest, _ caller: Caller
    ) throws(V3Error) {
        try v3.view.users.authorizeUser(caller)
        guard request.ttl <= Lease.ttlMax else { throw .leaseTTLTooLarge }
        let id = request.id == 0 ? Int64.random(in: 1 ... .max) : request.id
        let grant = LeaseGrantRequest(ttl: max(request.ttl, ttlMin), id: id)
        v3.propose(.leaseGrant(grant), by: caller, for: call) {
            [v3] call, result throws(V3Error) in
            guard case .leaseGrant(var response) = result else { throw .timedOut }
            response.header = v3.header(revision: response.header.revision)
            call.reply(response)
        }
    }

    private func revoke(_ call: any Call, _ request: LeaseRevokeRequest, _ caller: Caller) {
        v3.propose(.leaseRevoke(request), by: caller, for: call) {
            [v3] call, result throws(V3Error) in
            guard case .done(let revision) = result else { throw .timedOut }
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
        try v3.view.users.authorizeUser(caller)
        v3.read(isSerializable: false, for: call) { [v3] view throws(V3Error) in
            let header = v3.header(revision: view.keys.revision)
            let missing = LeaseTimeToLiveResponse(header: header, id: request.id, ttl: -1)
            guard let lease = view.keys.lease(request.id) else { return call.reply(missing) }
            let keys = request.keys ? view.keys.keys(ofLease: lease.id) : []
            for key in keys { try view.users.authorize(reading: KeyRange(key: key), by: caller) }
            v3.ask(.timeOfLease(lease.id), for: call) { seconds in
                let found = LeaseTimeToLiveResponse(
                    header: header, id: lease.id, ttl: seconds, grantedTTL: lease.ttl, keys: keys)
                call.reply(seconds == LeaderQuestion.noLease ? missing : found)
            }
        }
    }

    // MARK: - The list

    private func list(_ call: any Call, _ request: EmptyMessage, _ caller: Caller) throws(V3Error) {
        try v3.view.users.authorizeUser(caller)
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
        let count = view.keys.leaseCount + (view.users.isEnabled ? view.keys.keyCount : 0)
        v3.walk(keysCount: count, for: call) { () throws(V3Error) in
            try Self.authorizeListing(view, caller)
            return Self.soonestFirst(view.keys, deadlines)
        } then: { [v3] leases in
            let header = v3.header(revision: view.keys.revision)
            call.reply(LeaseLeasesResponse(header: header, leases: leases))
        }
    }

    private static func authorizeListing(_ view: V3View, _ caller: Caller) throws(V3Error) {
        guard (try? view.users.authorizeRoot(caller)) == nil else { return }
        for lease in view.keys.leases {
            for key in view.keys.keys(ofLease: lease.id) {
                try view.users.authorize(reading: KeyRange(key: key), by: caller)
            }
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
