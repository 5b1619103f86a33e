import Foundation
import ProcessSupport
import Testing

@Suite struct DispatchGuardTests {
    /// Dispatch starts more threads than there are processors only after it has examined its own.
    @Test func waitingJobsRunWithoutAFreeFileDescriptor() async {
        await #expect(processExitsWith: .success) {
            // Dispatch opens its own descriptors for the first timer.
            try await Task.sleep(for: .milliseconds(1))
            let count = ProcessInfo.processInfo.activeProcessorCount + 1
            var limit = rlimit(rlim_cur: 0, rlim_max: 0)
            try #require(setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0)
            _exit(DispatchGuardTests.startsBlockingJobs(count: count) ? 0 : 1)
        }
    }

    @Test func otherCallsOfOpenStillFail() {
        #expect(open("/proc/0/stat", O_RDONLY) == -1)
        #expect(open("/proc/0/statm", O_RDONLY | O_NONBLOCK) == -1)
    }

    private static func startsBlockingJobs(count: Int) -> Bool {
        let started = DispatchSemaphore(value: 0)
        for _ in 0..<count {
            DispatchQueue.global(qos: .utility).async {
                started.signal()
                pause()
            }
        }
        return (0..<count).allSatisfy { _ in
            started.wait(timeout: .now() + .seconds(30 * Patience.factor)) == .success
        }
    }
}
