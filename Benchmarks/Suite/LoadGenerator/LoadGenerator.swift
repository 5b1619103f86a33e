/// The load generator behind `kvd-bench`, without the command line. Start with `LoadPlan` and
/// `Worker`.
///
///     BenchPlan ─┬▶ BenchRun ──┬─▶ Worker, a thread ──▶ Recorder ──┐    ┌▶ BenchReport
///     V3Plan ────┘  threads,   ├─▶ Worker …                        ├────┴▶ V3Report
///                   signals,   └─▶ …                      merged ──┘       text, JSON
///                   progress
///
/// Each `Worker` has its own sockets, keys, schedule and results. Workers share only a few
/// counters.
///
/// `HTTPWorker` loads the v2 API. A request is a copy of a `RequestTemplate` with its key and value
/// filled in. `MessageParser` reads only status and length of an answer. `TrivialServer` answers
/// everything with the same bytes, to measure the generator itself.
///
/// `V3Worker` loads the v3 API. `V3Workload` chooses its calls, and `LoadClient` has a `GRPCLink`
/// for each connection, which sends all its new requests with one write.
///
/// Workers use epoll instead of swift-nio, because the generator must cost less than the server
/// that it measures: with NIO a request takes about a quarter more time. And since kvd itself uses
/// NIO, NIO's cost must show on one side of the socket only.
///
/// Time is `Nanoseconds` of the monotonic clock and always a parameter, so tests need not wait.
/// Latency counts from the time at which a request was scheduled.
package enum LoadGenerator {
    /// The default limit for a connection with pending requests and no answer.
    package static let answerTimeoutDefault = Duration.seconds(10)
}
