package import Metrics
internal import Synchronization

/// Counts the calls of all event loops, under the names of Go's gRPC servers.
package final class CallMeter: Sendable {
    /// By code, as Go spells them.
    private static let codeNames = """
        OK Canceled Unknown InvalidArgument DeadlineExceeded NotFound AlreadyExists \
        PermissionDenied ResourceExhausted FailedPrecondition Aborted OutOfRange Unimplemented \
        Internal Unavailable DataLoss Unauthenticated
        """.split(separator: " ").map(String.init)

    /// The label `grpc_type` of all methods that are not unary.
    private static let streamTypes = [
        "/etcdserverpb.Watch/Watch": "bidi_stream",
        "/etcdserverpb.Lease/LeaseKeepAlive": "bidi_stream",
        "/etcdserverpb.KV/RangeStream": "server_stream",
        "/etcdserverpb.Maintenance/Snapshot": "server_stream",
        "/v3electionpb.Election/Observe": "server_stream",
        "/grpc.health.v1.Health/Watch": "server_stream",
    ]

    private struct Series {
        let labels: [MetricsPage.Label]
        var counters: [CallCounter] = []
    }

    private let series = Mutex<[String: Series]>([:])

    package init() {}

    /// Returns a counter for one event loop.
    func makeCounter(path: String) -> CallCounter {
        let names = path.split(separator: "/").map(String.init)
        let labels: [MetricsPage.Label] = [
            ("grpc_method", names.last ?? ""), ("grpc_service", names.first ?? ""),
            ("grpc_type", Self.streamTypes[path] ?? "unary"),
        ]
        let counter = CallCounter()
        series.withLock { $0[path, default: Series(labels: labels)].counters.append(counter) }
        return counter
    }

    /// Leaves out the codes that never occurred, and the times of methods that were never called.
    package func write(into page: inout MetricsPage) {
        let all = series.withLock { $0 }.sorted { $0.key < $1.key }
            .map { (labels: $0.value.labels, sum: CallCounter.sum(of: $0.value.counters)) }
        page.family("grpc_server_started_total", .counter, "Calls of the v3 API that began.")
        for (labels, sum) in all { page.sample(labels, sum.started) }
        page.family("grpc_server_handled_total", .counter, "Calls of the v3 API that ended.")
        for (labels, sum) in all {
            for (code, name) in Self.codeNames.enumerated() where code == 0 || sum.ended[code] > 0 {
                page.sample([("grpc_code", name)] + labels, sum.ended[code])
            }
        }
        page.family("grpc_server_handling_seconds", .histogram, "Time of those calls, in seconds.")
        for (labels, sum) in all where sum.started > 0 { page.sample(labels, of: sum.durations) }
        page.counter(
            "etcd_network_client_grpc_received_bytes_total", "Bytes of gRPC requests.",
            all.reduce(0) { $0 &+ $1.sum.receivedBytes })
        page.counter(
            "etcd_network_client_grpc_sent_bytes_total", "Bytes of gRPC responses.",
            all.reduce(0) { $0 &+ $1.sum.sentBytes })
    }
}

/// The calls of one method on one event loop. Only a reader of the metrics contends for its lock.
final class CallCounter: Sendable {
    struct Counts {
        var started: UInt64 = 0
        /// By code.
        var ended = SIMD32<UInt64>.zero
        var durations = DurationHistogram(firstNanoseconds: 250_000, boundsCount: 16)
        var receivedBytes: UInt64 = 0
        var sentBytes: UInt64 = 0
    }

    private let counts = Mutex(Counts())

    func countStart() { counts.withLock { $0.started &+= 1 } }
    func countReceived(bytes: Int) { counts.withLock { $0.receivedBytes &+= UInt64(bytes) } }
    func countSent(bytes: Int) { counts.withLock { $0.sentBytes &+= UInt64(bytes) } }

    func countEnd(code: UInt8, nanoseconds: Int64) {
        counts.withLock {
            $0.ended[code <= 16 ? Int(code) : 2] &+= 1
            $0.durations.record(nanoseconds: nanoseconds)
        }
    }

    static func sum(of counters: [CallCounter]) -> Counts {
        counters.reduce(into: Counts()) { sum, counter in
            let counts = counter.counts.withLock { $0 }
            sum.started &+= counts.started
            sum.ended &+= counts.ended
            sum.durations.add(counts.durations)
            sum.receivedBytes &+= counts.receivedBytes
            sum.sentBytes &+= counts.sentBytes
        }
    }
}
