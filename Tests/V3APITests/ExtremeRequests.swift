import Foundation
import Platform
import ProcessSupport
import TestSupport
import V3Model

/// Sends bursts of requests that are small, but ask a member for much memory or work. Any of them
/// may be refused. Some clients read nothing until the next burst has ended.
struct ExtremeRequests {
    enum Shape: CaseIterable {
        case tinyKeys, largeValues, longKeys, keptValues, previousValues
        case writeWithRanges, sortedRanges, compares
        case deletion, compaction, leases, leaseReads, watchers
        case gatewayWrites, gatewayReads, largeForms, hashes
    }

    private static let leaseCount: Int64 = 20
    private static let tiny = KeyRange(prefix: Array("t".utf8))

    private let limited: LimitedCluster
    private var random: SplitMix64
    private var member = 0
    private var keyCount = 0
    /// The connections of the last burst and of this one.
    private var unread: (older: [AnyObject], newer: [AnyObject]) = ([], [])
    private(set) var succeededCount = 0
    private(set) var refusedCount = 0

    init(to limited: LimitedCluster, seed: UInt64) throws {
        (self.limited, random) = (limited, SplitMix64(seed: seed))
        try send(
            "Lease/LeaseGrant", (1...Self.leaseCount).map { LeaseGrantRequest(ttl: 9999, id: $0) })
    }

    mutating func shuffledShapes() -> [Shape] { Shape.allCases.shuffled(using: &random) }

    mutating func send(_ shape: Shape) throws {
        member = random.pick(Array(limited.cluster.members.indices))
        unread = (unread.newer, [])
        switch shape {
        case .tinyKeys: try send("KV/Txn", (0..<random.pick([30, 100])).map { _ in tinyPuts() })
        case .largeValues: try send("KV/Put", (0..<100).map { largePut($0) })
        case .longKeys: try sendLongKeys()
        case .keptValues: try send("KV/Txn", Array(repeating: keptValues(), count: 40))
        case .previousValues: try send("KV/Txn", previousValues(), reads: false)
        case .writeWithRanges:
            try send("KV/Txn", [ranges(after: [.put(.init(key: [1]))])], reads: false)
        case .sortedRanges: try send("KV/Txn", (0..<3).map { _ in ranges(after: []) }, reads: false)
        case .compares: try send("KV/Txn", [compares()])
        case .deletion: try sendDeletion()
        case .compaction: try compact()
        case .leases:
            try send(
                "Lease/LeaseGrant", Array(repeating: LeaseGrantRequest(ttl: 9999), count: 2000))
        case .leaseReads: try sendLeaseReads()
        case .watchers: try watchLargeValues()
        case .gatewayWrites:
            try post(
                "/v3/kv/put",
                #"{"key":"TDA=","value":"\#(String(repeating: "AAAA", count: 400_000))"}"#)
        case .gatewayReads: try post("/v3/kv/range", #"{"key":"TA==","range_end":"TQ=="}"#)
        case .largeForms: try sendUnfinishedForms()
        case .hashes: try send("Maintenance/HashKV", Array(repeating: HashKVRequest(), count: 4))
        }
    }

    mutating func closeAll() { unread = ([], []) }

    // MARK: - Shapes

    private mutating func tinyPuts() -> TxnRequest {
        let hasLeases = random.chance(perMille: 300)
        let inner = (0..<32).map { _ in
            let puts = (0..<32).map { _ -> RequestOp in
                keyCount += 1
                let lease = hasLeases ? 1 + Int64(keyCount) % Self.leaseCount : 0
                return .put(PutRequest(key: Array("t\(keyCount)".utf8), lease: lease))
            }
            return RequestOp.txn(TxnRequest(success: puts))
        }
        return TxnRequest(success: inner)
    }

    private static func largeKey(_ number: Int) -> [UInt8] { Array("L\(number % 4)".utf8) }

    private func largePut(_ number: Int) -> PutRequest {
        PutRequest(key: Self.largeKey(number), value: [UInt8](repeating: 7, count: 1 << 20))
    }

    private mutating func sendLongKeys() throws {
        let stem = [UInt8](repeating: UInt8(ascii: "t"), count: 100_000)
        try send("KV/Put", (0..<100).map { PutRequest(key: stem + [$0], lease: 1) })
    }

    private func keptValues() -> TxnRequest {
        TxnRequest(success: (0..<4).map { .put(.init(key: Self.largeKey($0), ignoreValue: true)) })
    }

    private func previousValues() -> [TxnRequest] {
        let operations: [RequestOp] = [
            .deleteRange(.init(key: [1])), .range(RangeRequest(key: Self.largeKey(0))),
        ]
        return Array(repeating: TxnRequest(success: operations), count: 500)
    }

    private mutating func ranges(after first: [RequestOp]) -> TxnRequest {
        var range = RangeRequest(key: Self.tiny.key, rangeEnd: Self.tiny.end, keysOnly: true)
        range.sortTarget = random.pick([.key, .mod, .value])
        range.minModRevision = random.pick([0, 0, 1])
        return TxnRequest(success: first + Array(repeating: .range(range), count: 12))
    }

    private func compares() -> TxnRequest {
        let exists = Compare(
            result: .greater, key: Self.tiny.key, operand: .version(0), rangeEnd: Self.tiny.end)
        return TxnRequest(
            compare: Array(repeating: exists, count: 8), success: [.deleteRange(.init(key: [1]))])
    }

    private mutating func sendDeletion() throws {
        let range = random.pick([Self.tiny, Self.tiny, KeyRange.all])
        let deletion = DeleteRangeRequest(
            key: range.key, rangeEnd: range.end, prevKv: random.chance(perMille: 500))
        switch random.between(0, 2) {
        case 0: try send("KV/DeleteRange", [deletion])
        case 1: try send("KV/Txn", [TxnRequest(success: [.deleteRange(deletion)])])
        default:
            let ids = 1...Self.leaseCount
            try send("Lease/LeaseRevoke", ids.map { LeaseRevokeRequest(id: $0) })
            try send("Lease/LeaseGrant", ids.map { LeaseGrantRequest(ttl: 9999, id: $0) })
        }
    }

    mutating func compact() throws {
        let revision = try limited.keys(member).range(RangeRequest(key: [1])).header.revision
        try send("KV/Compact", [CompactionRequest(revision: revision)])
    }

    private mutating func sendLeaseReads() throws {
        let request = LeaseTimeToLiveRequest(id: 1, keys: true)
        try send("Lease/LeaseTimeToLive", Array(repeating: request, count: 50), reads: false)
        try send("Lease/LeaseLeases", Array(repeating: EmptyMessage(), count: 50), reads: false)
    }

    private mutating func watchLargeValues() throws {
        for _ in 0..<4 {
            let keys = try limited.keys(member)
            for _ in 0..<50 {
                let watches = try keys.watches()
                try watches.stream.send(WatchRequest.create(.init(prefix: "L", prevKv: true)))
                _ = try? watches.next()
                unread.newer.append(watches.stream)
            }
        }
        try send("KV/Put", [largePut(0)])
    }

    /// Each request lacks its last byte.
    private mutating func sendUnfinishedForms() throws {
        let form = "value=" + String(repeating: "v", count: 4 << 20)
        let head =
            "PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: \(form.utf8.count + 1)\r\n"
            + "Content-Type: application/x-www-form-urlencoded\r\n\r\n"
        try sendOnManyConnections(Array((head + form).utf8), count: 30)
    }

    private mutating func post(_ path: String, _ json: String) throws {
        let head = "POST \(path) HTTP/1.1\r\nHost: h\r\nContent-Length: \(json.utf8.count)\r\n\r\n"
        try sendOnManyConnections(Array((head + json).utf8), count: 60)
    }

    // MARK: - Clients

    private mutating func sendOnManyConnections(_ bytes: [UInt8], count: Int) throws {
        for _ in 0..<count {
            let connection = try limited.cluster.client(member)
            connection.timeout = .seconds(120)
            try connection.send(bytes)
            unread.newer.append(connection)
        }
    }

    /// Sends all requests before it reads a response.
    ///
    /// - Parameter reads: if false, only the last call is awaited, and only its first bytes.
    private mutating func send(
        _ method: String, _ requests: [some WireMessage], reads: Bool = true
    ) throws {
        let client = try GRPCClient(
            port: limited.cluster.clientPorts[member], timeout: .seconds(120), windowBytes: 65_535)
        let calls = try requests.map { try client.start("/etcdserverpb.\(method)", $0) }
        guard reads else {
            try client.wait { calls.last?.headers.isEmpty != true }
            return unread.newer += calls as [AnyObject]
        }
        for call in calls {
            do {
                _ = try call.receiveBytes()
                succeededCount += 1
            } catch is V3Error {
                refusedCount += 1
            }
        }
    }
}
