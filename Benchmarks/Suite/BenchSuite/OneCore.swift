import CEpoll
import LoadGenerator

/// Confines the calling thread, and the threads that it starts, to one core.
enum OneCore {
    /// Gives the caller its cores back after `body`, because servers inherit them.
    static func run<Value>(_ body: () throws(BenchError) -> Value) throws(BenchError) -> Value {
        var before = kvd_bench_cores()
        try check(kvd_bench_bind_to_first_core(&before))
        let result = Result(catching: body)
        try check(kvd_bench_bind_to_cores(&before))
        return try result.get()
    }

    private static func check(_ code: Int32) throws(BenchError) {
        guard code == 0 else { throw .system("setting the CPU affinity", code) }
    }
}
