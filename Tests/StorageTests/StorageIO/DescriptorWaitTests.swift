import Foundation
import StorageIO
import Testing

/// Each test has its own process, because the open file limit applies to all threads.
@Suite struct DescriptorWaitTests {
    @Test func callsWaitForAFreeDescriptor() async {
        await #expect(processExitsWith: .success) {
            for call in DescriptorWaitTests.calls(waiting: .seconds(600)) {
                let usual = DescriptorWaitTests.setLimit(0)
                let thread = WorkerThread(named: "raiser") {
                    usleep(50_000)
                    DescriptorWaitTests.setLimit(usual)
                }
                try call()
                thread.join()
            }
        }
    }

    @Test func theWaitEnds() async {
        await #expect(processExitsWith: .success) {
            let usual = DescriptorWaitTests.setLimit(0)
            let results = DescriptorWaitTests.calls(waiting: .milliseconds(5)).map {
                Result(catching: $0)
            }
            DescriptorWaitTests.setLimit(usual)
            for result in results {
                let error = #expect(throws: StorageError.self) { try result.get() }
                #expect(error?.code == EMFILE)
            }
        }
    }

    private static func calls(waiting time: Duration) -> [() throws -> Void] {
        let storage = PosixStorage { _, waited in waited < time }
        return [
            { _ = try storage.open("/dev/null", for: .reading) },
            { _ = try storage.list("/dev") },
            { try storage.syncDirectory("/dev") },
        ]
    }

    /// Returns the previous limit.
    @discardableResult
    private static func setLimit(_ count: rlim_t) -> rlim_t {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        getrlimit(resource, &limit)
        let previous = exchange(&limit.rlim_cur, with: count)
        setrlimit(resource, &limit)
        return previous
    }
}
