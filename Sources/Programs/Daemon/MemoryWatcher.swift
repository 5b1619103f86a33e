import ClientPort
import Glibc
import Logging
import Platform
import ServerSettings

/// Measures this process's memory against its limit, on a thread of its own.
///
/// It follows the `MemoryLimit`, because that of a cgroup can change at any time.
final class MemoryWatcher: Sendable {
    private let isStopping = SleepingLock(false)
    private let thread: WorkerThread

    /// - Parameter report: gets each measurement, or nil if there is no limit. It gets the first
    ///   one before this returns, so a member that starts full takes no write that it should not.
    init(flag: Int?, report: @escaping @Sendable (MemoryUse?) -> Void) {
        // The thread is its only user once it has started.
        nonisolated(unsafe) var sampler = MemorySampler(flag: flag)
        let first = sampler.measure()
        report(first)
        thread = WorkerThread(named: "kvd-limit") { [isStopping] in
            var use = first
            while !isStopping.wait(upTo: Self.pause(after: use), orElse: false, { $0 ? true : nil })
            {
                use = sampler.measure()
                report(use)
            }
        }
    }

    func stop() {
        isStopping.withLockAndWake { $0 = true }
        thread.join()
    }

    /// Has a warning if a member could reach a limit before it refuses writes.
    static var unwatchedLimits: ConfigurationProblems {
        var findings = ConfigurationProblems()
        if access("/proc/self/cgroup", R_OK) != 0 {
            findings.warn(
                "without /proc, kvd cannot see a container's memory limit or its own use of "
                    + "memory. Mount /proc if there is a limit")
        }
        return findings
    }

    /// Returns a time in which even 2 GB a second would not reach the limit.
    private static func pause(after use: MemoryUse?) -> Duration {
        guard let use else { return .nanoseconds(MemorySampler.limitInterval) }
        return .milliseconds(min(max((use.limitBytes - use.residentBytes) >> 21, 10), 250))
    }
}

/// Follows the limit, and measures the memory if there is one.
private struct MemorySampler {
    static let limitInterval: Int64 = 2_000_000_000

    private let flag: Int?
    private let group = ControlGroup()
    private var meter = MemoryMeter(ProcessMemory())
    private var limit: MemoryLimit?
    private var limitReadAt = MachineClock.monotonicNanoseconds
    private let log = Logger(label: "etcdmain")

    init(flag: Int?) {
        self.flag = flag
        // This opens its file, in case a limit is set later.
        _ = ProcessMemory().residentBytes()
        limit = .ofServer(flag: flag)
        if limit != nil { writeLimit() }
        guard let flag, let ofGroup = group.memoryLimit(), flag > ofGroup else { return }
        log.warning(
            """
            --max-memory-bytes is above the cgroup's limit of \(ofGroup >> 20) MB: the kernel may \
            kill this member before it refuses writes
            """)
    }

    mutating func measure() -> MemoryUse? {
        let now = MachineClock.monotonicNanoseconds
        if flag == nil, now - limitReadAt >= Self.limitInterval {
            let old = limit
            (limit, limitReadAt) = (.ofServer(flag: nil, group: group), now)
            if limit != old { writeLimit() }
        }
        var use = limit.flatMap { meter.measure(limitBytes: $0.bytes) }
        if let room = AddressSpace.limited?.roomBytes() { use?.limitRoom(to: room) }
        // Requests must feel it even while the engine's thread is busy.
        Budget.fit(to: use)
        return use
    }

    private func writeLimit() {
        guard let limit else { return log.info("the cgroup has no memory limit any more") }
        log.info("the memory limit is \(limit)")
    }
}
