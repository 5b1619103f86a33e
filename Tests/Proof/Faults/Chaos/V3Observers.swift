import Foundation
import Platform
import ProcessSupport
import Synchronization
import V3Model

/// Clients that watch a round's keys and hold leases, one thread each. After an error or a silence
/// they go on with another member.
final class V3Observers: Sendable {
    private static let (watchersCount, holdersCount) = (2, 3)
    private static let timeout = Duration.milliseconds(400)

    private let folder: String
    private let firstRevision: Int64
    private let ports: [Int]
    private let record = Mutex(V3Record(watchers: watchersCount))
    private let holdsLeases = Atomic(true)
    private let watches = Atomic(true)
    private let holders = DispatchGroup()
    private let watchers = DispatchGroup()

    /// Starts the clients. No other client may write meanwhile, except below `folder`.
    init(folder: String, _ cluster: ChaosCluster, seed: UInt64) throws {
        (self.folder, ports) = (folder, cluster.members.map(\.clientPort))
        firstRevision = try Self.list(folder, cluster).header.revision + 1
        for number in 0..<Self.watchersCount {
            start(in: watchers, turn: number) { [self] in
                watches.load(ordering: .relaxed)
            } step: {
                [self] in
                try watch(number, on: $0)
            }
        }
        for number in 0..<Self.holdersCount {
            let holder = Mutex(Holder(random: SplitMix64(seed: seed &+ UInt64(number))))
            start(in: holders, turn: number) { [self] in
                holdsLeases.load(ordering: .relaxed)
            } step: {
                [self] client in
                try holder.withLock { try hold(&$0, on: client) }
            }
        }
    }

    /// Repeats `step`, with the next member each time.
    private func start(
        in group: DispatchGroup, turn: Int, while isWanted: @escaping @Sendable () -> Bool,
        step: @escaping @Sendable (GRPCClient) throws -> Void
    ) {
        group.enter()
        Thread.detachNewThread { [ports] in
            for turn in turn... {
                guard isWanted() else { break }
                try? step(GRPCClient(port: ports[turn % ports.count], timeout: Self.timeout))
                MachineClock.sleep(nanoseconds: 20 * Chaos.millisecond)
            }
            group.leave()
        }
    }

    // MARK: Watchers

    private func watch(_ number: Int, on client: GRPCClient) throws {
        let last = record.withLock { $0.events[number].last?.kv.modRevision }
        let range = KeyRange(prefix: Array("\(folder)/".utf8))
        let stream = try client.open("/etcdserverpb.Watch/Watch")
        try stream.send(
            WatchRequest.create(
                WatchCreateRequest(
                    key: range.key, rangeEnd: range.end,
                    startRevision: last.map { $0 + 1 } ?? firstRevision, prevKv: true)))
        while let response: WatchResponse = try stream.receive() {
            let now = ClientLoad.now
            record.withLock { record in
                record.events[number] += response.events
                for event in response.events where event.kind == .delete {
                    if let lease = event.prevKv?.lease, lease != 0 {
                        record.sawEnd(of: lease, at: now)
                    }
                }
            }
        }
    }

    // MARK: Leases

    private struct Holder {
        var random: SplitMix64
        /// 0 if it has none.
        var lease: Int64 = 0
    }

    /// Takes a lease with a key if it has none, and renews it for a while. The pauses reach almost
    /// to the end of the TTL.
    private func hold(_ holder: inout Holder, on client: GRPCClient) throws {
        if holder.lease == 0 {
            let sentAt = ClientLoad.now
            let granted: LeaseGrantResponse = try client.call(
                "/etcdserverpb.Lease/LeaseGrant", LeaseGrantRequest(ttl: 1))
            holder.lease = granted.id
            promise(granted.id, ttl: granted.ttl, since: sentAt)
            let put = PutRequest(
                key: Array("\(folder)/lease/\(granted.id)".utf8), lease: granted.id)
            let _: PutResponse = try client.call("/etcdserverpb.KV/Put", put)
        }
        let stream = try client.open("/etcdserverpb.Lease/LeaseKeepAlive")
        while holder.lease != 0, holdsLeases.load(ordering: .relaxed) {
            let (lease, sentAt) = (holder.lease, ClientLoad.now)
            try stream.send(LeaseKeepAliveRequest(id: lease))
            guard let renewed: LeaseKeepAliveResponse = try stream.receive() else { return }
            if renewed.ttl > 0 {
                promise(lease, ttl: renewed.ttl, since: sentAt)
            } else {
                record.withLock { $0.sawEnd(of: lease, at: ClientLoad.now) }
            }
            if renewed.ttl == 0 || holder.random.chance(percent: 25) { holder.lease = 0 }
            MachineClock.sleep(nanoseconds: holder.random.between(0, 950) * Chaos.millisecond)
        }
    }

    private func promise(_ lease: Int64, ttl: Int64, since: UInt64) {
        record.withLock { $0.promisedUntil[lease] = since + UInt64(ttl * Chaos.second) }
    }

    // MARK: The end

    func stop() {
        holdsLeases.store(false, ordering: .relaxed)
        watches.store(false, ordering: .relaxed)
    }

    /// Lets all leases expire, checks the round, and compacts it. Returns a note for its line.
    func finish(_ cluster: ChaosCluster) throws -> String {
        holdsLeases.store(false, ordering: .relaxed)
        holders.wait()
        try cluster.wait("all leases expire") {
            let list: LeaseLeasesResponse? = Self.call(
                "Lease/LeaseLeases", EmptyMessage(), cluster.members[0])
            return list?.leases.isEmpty == true
        }
        let end = try Self.list(folder, cluster)
        let revision = end.header.revision
        try cluster.wait("the watchers reach revision \(revision)") {
            record.withLock { $0.events.allSatisfy { $0.last?.kv.modRevision ?? 0 >= revision } }
        }
        stop()
        watchers.wait()
        var seen = record.withLock { $0 }
        // A write that got no answer may commit even later.
        seen.events = seen.events.map { $0.filter { $0.kv.modRevision <= revision } }
        try seen.check(revisions: firstRevision..<revision + 1, keys: end.kvs)
        try Self.compareMembers(cluster, at: revision)
        let _: HeaderResponse? = Self.call(
            "KV/Compact", CompactionRequest(revision: revision), cluster.members[0])
        return "; \(seen.events[0].count) events, \(seen.endedBy.count) leases ended in time"
    }

    private static func compareMembers(_ cluster: ChaosCluster, at revision: Int64) throws {
        try cluster.wait("all members have the same v3 history") {
            let hashes = cluster.members.map {
                (call("Maintenance/HashKV", HashKVRequest(revision: revision), $0)
                    as HashKVResponse?)?.hash
            }
            return hashes[0] != nil && Set(hashes).count == 1
        }
    }

    private static func list(_ folder: String, _ cluster: ChaosCluster) throws -> RangeResponse {
        let range = KeyRange(prefix: Array("\(folder)/".utf8))
        return try cluster.find("a list of \(folder)") { () -> RangeResponse? in
            call("KV/Range", RangeRequest(key: range.key, rangeEnd: range.end), cluster.members[0])
        }
    }

    /// Returns nil after an error.
    private static func call<Response: WireMessage>(
        _ method: String, _ request: some WireMessage, _ member: ChaosMember
    ) -> Response? {
        try? GRPCClient(port: member.clientPort, timeout: .seconds(5))
            .call("/etcdserverpb.\(method)", request)
    }
}
