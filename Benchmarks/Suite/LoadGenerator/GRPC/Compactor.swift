import Glibc
import Platform
import Synchronization
import V3Model

/// Compacts the history every second, to the revision of a second before.
package final class Compactor: Sendable {
    private let isOver = Atomic<Bool>(false)
    private let failure = Mutex<BenchError?>(nil)

    /// Compacts during `body`. Throws if a compaction has failed.
    package static func run(
        on servers: V3Servers, during body: () throws(BenchError) -> Void
    ) throws(BenchError) {
        let compactor = Compactor()
        let thread = WorkerThread(named: "compactor") { compactor.work(servers) }
        do throws(BenchError) { try body() } catch { compactor.fail(error) }
        compactor.isOver.store(true, ordering: .relaxed)
        thread.join()
        if let failure = compactor.failure.withLock({ $0 }) { throw failure }
    }

    private func work(_ servers: V3Servers) {
        do throws(BenchError) { try compact(LoadClient(servers, links: [0])) } catch { fail(error) }
    }

    private func fail(_ error: BenchError) {
        failure.withLock { if $0 == nil { $0 = error } }
    }

    private func compact(_ client: LoadClient) throws(BenchError) {
        let probe = RangeRequest(key: V3Workload.prefix, serializable: true)
        var (compacted, older) = (Int64(0), Int64(0))
        while !isOver.load(ordering: .relaxed) {
            let current: RangeResponse = try client.call(.range, probe)
            let next = MonotonicClock.now() + 1_000_000_000
            // A server refuses to compact a revision twice.
            if older > compacted {
                let _: HeaderResponse = try client.call(
                    .compact, CompactionRequest(revision: older))
            }
            (compacted, older) = (older, current.header.revision)
            while MonotonicClock.now() < next, !isOver.load(ordering: .relaxed) { usleep(20_000) }
        }
    }
}
