import CEpoll
package import LoadGenerator
import Platform

/// Measures the load generator itself against `TrivialServer`: `Scripts/bench self`.
package struct GeneratorTest: Sendable {
    package var load = Duration.seconds(5)
    package var roundCount = 3
    package var connectionCounts = [64]
    package var pipelineDepths = [1, 16]

    package init() {}

    /// The generator and the server get a core each, if there are two. This binds the calling
    /// thread to the generator's.
    package func run(
        on testbed: Testbed, report: (BenchReport) -> Void
    ) throws(BenchError) {
        let server = try TrivialServer(listen: "127.0.0.1:0")
        let thread = WorkerThread(named: "server") {
            kvd_bench_bind_to_core(0)
            try? server.run()
        }
        defer {
            server.stop()
            thread.join()
        }
        // Threads that are started from now on inherit it.
        kvd_bench_bind_to_core(1)
        var plan = BenchPlan(.put, [try Endpoint(url: server.url)])
        plan.limit = .duration(load)
        plan.warmup = .seconds(1)
        for _ in 0..<roundCount {
            for connections in connectionCounts {
                for depth in pipelineDepths {
                    plan.connectionCount = connections
                    plan.pipelineDepth = depth
                    report(BenchReport(try testbed.load(plan)))
                }
            }
        }
    }
}
