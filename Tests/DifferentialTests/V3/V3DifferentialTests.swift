import Foundation
import ProcessSupport
import Testing
import V3Model

/// Compares the v3 API of kvd with that of a real etcd: the same seeded calls over gRPC, and every
/// field of every response. The variables are those of `DifferentialTests`.
///
/// `V3WatchPair` names the one difference of etcd 3.4 that these calls meet. The generator leaves
/// out what kills etcd, and what it checks only from 3.5.33 on: negative start revisions and
/// unknown enumeration values.
@Suite(.serialized, .enabled(if: ExternalPrograms.etcd != nil, "no etcd on PATH"))
struct V3DifferentialTests {
    private static let environment = ProcessInfo.processInfo.environment
    private static let firstSeed = environment["KVD_SEED"].flatMap { UInt64($0) } ?? 1
    private static let callsMin = environment["KVD_V3_REQUESTS"].flatMap { Int($0) } ?? 2500

    @Test func theSameCallsAndWatchesHaveTheSameResponses() throws {
        let pair = try V3Pair(etcd: #require(ExternalPrograms.etcd))
        var (seed, eventsCount) = (Self.firstSeed, 0)
        while pair.callsCount < Self.callsMin {
            var sequence = V3Sequence(pair, seed: seed)
            do { eventsCount += try sequence.play() } catch {
                Issue.record("again with KVD_SEED=\(seed): \(error)")
                return
            }
            seed += 1
        }
        let met = pair.met.sorted { $0.key < $1.key }.map { "  \($0.value) \($0.key)" }
        print(
            "differential: \(pair.version), \(pair.callsCount) v3 calls, \(eventsCount) events"
        )
        print(met.joined(separator: "\n"))
        let errors: [V3Error] = [
            .emptyKey, .keyNotFound, .valueProvided, .leaseProvided, .duplicateKey,
            .tooManyOperations, .leaseNotFound, .compacted, .futureRevision,
        ]
        for name in errors.map(\.message) + ["watch compacted", "mvcc: watcher range is empty"] {
            #expect(pair.met[name] != nil, "never met: \(name)")
        }
        #expect(eventsCount > pair.callsCount / 10)
    }

    @Test func locksAndElectionsHaveTheSameResponses() throws {
        let pair = try V3Pair(etcd: #require(ExternalPrograms.etcd))
        let (lock, election, name) = ("/v3lockpb.Lock/", "/v3electionpb.Election/", Array("n".utf8))
        for id in V3Generator.leases { try pair.grant(id) }
        for lease in V3Generator.leases + [99] {
            let request = LockRequest(name: name, lease: lease)
            try pair.call(lock + "Lock", request, LockResponse.self)
            let held = try pair.call(lock + "Lock", request, LockResponse.self)
            for _ in 0..<2 {
                try pair.call(
                    lock + "Unlock", UnlockRequest(key: held?.key ?? []), HeaderResponse.self)
            }
            var leader: LeaderKey?
            for value: [UInt8] in [[1], [1]] {
                let campaign = CampaignRequest(name: name, lease: lease, value: value)
                leader = try pair.call(election + "Campaign", campaign, CampaignResponse.self)?
                    .leader
            }
            // Known: the header of etcd has the revision before the new value, and kvd's the one
            // after.
            for client in [pair.etcd, pair.kvd] where leader != nil {
                let campaign = CampaignRequest(name: name, lease: lease, value: [2])
                let again: CampaignResponse = try client.call(election + "Campaign", campaign)
                #expect(again.leader == leader)
            }
            try pair.call(election + "Leader", LeaderRequest(name: name), LeaderResponse.self)
            for _ in 0..<2 {
                let proclamation = ProclaimRequest(leader: leader, value: [3])
                try pair.call(election + "Proclaim", proclamation, HeaderResponse.self)
                try pair.call(election + "Leader", LeaderRequest(name: name), LeaderResponse.self)
                try pair.call(
                    election + "Resign", ResignRequest(leader: leader), HeaderResponse.self)
            }
        }
        #expect(pair.met["election: not leader"] == 3)
    }
}

/// The calls of one seed. They leave no key and no lease.
///
/// No compaction comes while watchers are open, because it would race with etcd's delivery.
private struct V3Sequence {
    private let pair: V3Pair
    private var generator: V3Generator
    private var compactRevision: Int64 = 0

    init(_ pair: V3Pair, seed: UInt64) {
        (self.pair, generator) = (pair, V3Generator(seed: seed))
        generator.firstRevision = pair.revision
    }

    /// Returns the number of events that were compared.
    mutating func play() throws -> Int {
        for _ in 0..<120 {
            if generator.below(25) == 0 { try compact(generator.someRevision()) }
            try step()
        }
        let watches = try V3WatchPair(pair)
        for number in 0..<80 {
            if number < 6 || generator.below(8) == 0 { try watches.create(generator.watch()) }
            try step()
        }
        // The first round passes the starts that are in the future.
        var lastPuts: [[UInt8]: Int64] = [:]
        for key in V3Generator.keys.prefix(3) + V3Generator.keys {
            try pair.call("/etcdserverpb.KV/Put", PutRequest(key: key), PutResponse.self)
            lastPuts[key] = pair.revision
        }
        let all = DeleteRangeRequest(key: [0], rangeEnd: [0])
        try pair.call("/etcdserverpb.KV/DeleteRange", all, DeleteRangeResponse.self)
        for id in V3Generator.leases { try pair.revoke(id) }
        return try watches.finish(compactRevision: compactRevision, lastPuts: lastPuts)
    }

    private mutating func step() throws {
        let service = "/etcdserverpb.KV/"
        switch generator.below(100) {
        case 0..<28: try pair.call(service + "Range", generator.range(), RangeResponse.self)
        case 28..<55: try pair.call(service + "Put", generator.put(), PutResponse.self)
        case 55..<62:
            try pair.call(service + "DeleteRange", generator.deletion(), DeleteRangeResponse.self)
        case 62..<94: try pair.call(service + "Txn", generator.txn(), TxnResponse.self)
        case 94..<98: try pair.grant(generator.lease())
        default: try pair.revoke(generator.lease())
        }
        generator.revision = pair.revision
    }

    private mutating func compact(_ revision: Int64) throws {
        let request = CompactionRequest(revision: revision, physical: true)
        if try pair.call("/etcdserverpb.KV/Compact", request, HeaderResponse.self) != nil {
            compactRevision = revision
        }
    }
}

extension V3Pair {
    fileprivate func grant(_ id: Int64) throws {
        let request = LeaseGrantRequest(ttl: 3600, id: id)
        try call("/etcdserverpb.Lease/LeaseGrant", request, LeaseGrantResponse.self)
    }

    fileprivate func revoke(_ id: Int64) throws {
        try call("/etcdserverpb.Lease/LeaseRevoke", LeaseRevokeRequest(id: id), HeaderResponse.self)
    }
}
