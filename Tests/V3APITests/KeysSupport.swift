import Glibc
import ProcessSupport
import Testing
import V3Model

/// A cluster for the tests of keys, watches and locks, and a client of its first member.
final class KeysCluster {
    let cluster: KvdCluster
    private(set) var keys: KeysClient

    init(size: Int = 1, _ flags: [String] = []) throws {
        cluster = try KvdCluster(
            size: size, extra: ["--heartbeat-interval", "20", "--election-timeout", "200"] + flags)
        try cluster.startAll()
        try cluster.waitReady()
        keys = try KeysClient(cluster, 0)
    }

    func connect(_ member: Int = 0) throws -> KeysClient { try KeysClient(cluster, member) }

    func restart() throws {
        cluster.killNine(0)
        try cluster.start(0)
        try cluster.waitReady()
        keys = try connect()
    }

    func residentBytes() throws -> Int {
        try Footprint(of: #require(cluster.members[0]).processID).residentBytes
    }
}

/// Keeps its cluster running.
struct KeysClient {
    let grpc: GRPCClient
    private let cluster: KvdCluster

    init(_ cluster: KvdCluster, _ member: Int) throws {
        (self.cluster, grpc) = (cluster, try GRPCClient(port: cluster.clientPorts[member]))
    }

    /// Returns the revision.
    @discardableResult
    func put(_ key: String, _ value: [UInt8] = [1], lease: Int64 = 0) throws -> Int64 {
        let request = PutRequest(key: Array(key.utf8), value: value, lease: lease)
        return (try grpc.call("/etcdserverpb.KV/Put", request) as PutResponse).header.revision
    }

    func range(_ request: RangeRequest) throws -> RangeResponse {
        try grpc.call("/etcdserverpb.KV/Range", request)
    }

    @discardableResult
    func txn(_ request: TxnRequest) throws -> TxnResponse {
        try grpc.call("/etcdserverpb.KV/Txn", request)
    }

    @discardableResult
    func delete(prefix: String, prevKv: Bool = false) throws -> DeleteRangeResponse {
        let range = KeyRange(prefix: Array(prefix.utf8))
        return try grpc.call(
            "/etcdserverpb.KV/DeleteRange",
            DeleteRangeRequest(key: range.key, rangeEnd: range.end, prevKv: prevKv))
    }

    func compact(_ revision: Int64) throws {
        let _: CompactionResponse = try grpc.call(
            "/etcdserverpb.KV/Compact", CompactionRequest(revision: revision))
    }

    /// Writes the keys `name(prefix, 0)` and so on, a hundred in a revision.
    func fill(_ prefix: String, count: Int, valueBytes: Int = 8) throws {
        let value = [UInt8](repeating: 7, count: valueBytes)
        for first in stride(from: 0, to: count, by: 100) {
            let puts = (first..<min(count, first + 100)).map {
                RequestOp.put(PutRequest(key: Array(Self.name(prefix, $0).utf8), value: value))
            }
            try txn(TxnRequest(success: puts))
        }
    }

    /// The names are in the order of their numbers.
    static func name(_ prefix: String, _ number: Int) -> String { "\(prefix)\(1_000_000 + number)" }

    /// See `KvdProcess.cost`, for the first member.
    func cost(of work: () throws -> Void) throws -> Duration {
        try #require(cluster.members[0]).cost(of: work)
    }

    func watches() throws -> WatchCall {
        WatchCall(stream: try grpc.open("/etcdserverpb.Watch/Watch"), client: self)
    }
}

struct WatchCall {
    let stream: GRPCStream
    let client: KeysClient

    func next() throws -> WatchResponse {
        try #require(try stream.receive(timeout: .seconds(30)) as WatchResponse?)
    }

    @discardableResult
    func create(_ request: WatchCreateRequest) throws -> WatchResponse {
        try stream.send(WatchRequest.create(request))
        let response = try next()
        #expect(response.created)
        return response
    }

    func requestProgress() throws { try stream.send(WatchRequest.progress(EmptyMessage())) }

    func cancel(_ id: Int64) throws {
        try stream.send(WatchRequest.cancel(WatchCancelRequest(watchID: id)))
    }

    /// Expects that the requests so far got no further response: the next one is a refusal's.
    func expectSilence(sourceLocation: SourceLocation = #_sourceLocation) throws {
        try stream.send(WatchRequest.create(WatchCreateRequest(key: [2], rangeEnd: [1])))
        let response = try next()
        #expect(
            response.created && response.canceled, "\(response)", sourceLocation: sourceLocation)
    }

    /// Reads responses until they have `count` events.
    func events(_ count: Int) throws -> [WatchEvent] {
        var events: [WatchEvent] = []
        while events.count < count {
            let response = try next()
            try #require(!response.events.isEmpty, "\(response)")
            events += response.events
        }
        return events
    }
}

extension RangeRequest {
    init(prefix: String, limit: Int64 = 0, revision: Int64 = 0) {
        let range = KeyRange(prefix: Array(prefix.utf8))
        self.init(key: range.key, rangeEnd: range.end, limit: limit, revision: revision)
    }
}

extension WatchCreateRequest {
    init(prefix: String, from revision: Int64 = 0, prevKv: Bool = false) {
        let range = KeyRange(prefix: Array(prefix.utf8))
        self.init(key: range.key, rangeEnd: range.end, startRevision: revision, prevKv: prevKv)
    }
}

extension KeyValue {
    var name: String { String(decoding: key, as: UTF8.self) }
}

extension KvdProcess {
    /// Returns its mean processor time for a call of `work`.
    ///
    /// The kernel adds a running thread's time only at its ticks, up to 10 ms apart. So the calls
    /// go on for several of those.
    func cost(of work: () throws -> Void) throws -> Duration {
        var (clock, start, end) = (clockid_t(), timespec(), timespec())
        let status = clock_getcpuclockid(processID, &clock)
        try #require(status == 0)
        clock_gettime(clock, &start)
        var count = 0
        repeat {
            try work()
            count += 1
            try #require(clock_gettime(clock, &end) == 0)
        } while Duration(end) - Duration(start) < .milliseconds(25)
        return (Duration(end) - Duration(start)) / count
    }
}
