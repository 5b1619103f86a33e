import CEpoll
import LoadGenerator
import Platform

extension TrivialServer {
    /// Calls `body` while a server runs on a thread of its own.
    ///
    /// - Parameter core: the core of that thread; nil for any.
    static func running<Value>(
        onCore core: Int32? = nil, _ body: (Endpoint) throws(BenchError) -> Value
    ) throws(BenchError) -> Value {
        let server = try TrivialServer(listen: "127.0.0.1:0")
        let thread = WorkerThread(named: "server") {
            if let core { kvd_bench_bind_to_core(core) }
            try? server.run()
        }
        defer {
            server.stop()
            thread.join()
        }
        return try body(Endpoint(url: server.url))
    }
}
