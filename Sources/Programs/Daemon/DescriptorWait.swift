import Logging
import Platform
import StorageIO
import Synchronization

/// Decides how long the files of the data dir wait for a free descriptor.
///
/// A failed open would end the member, and another process can cause the shortage. So a running
/// member waits, as it does for a stalled disk. A start and a stop give up.
enum DescriptorWait {
    /// A shortage from a burst of lookups passes sooner.
    private static let limit = Duration.seconds(10)
    private static let isUnlimited = Atomic(false)

    /// No wait ends while `body` runs.
    static func withoutLimit<Result>(_ body: () -> Result) -> Result {
        isUnlimited.store(true, ordering: .relaxed)
        defer { isUnlimited.store(false, ordering: .relaxed) }
        return body()
    }

    /// See `PosixStorage.Patience`.
    static func goesOn(after error: StorageError, waited: Duration) -> Bool {
        guard waited >= limit else { return true }
        guard isUnlimited.load(ordering: .relaxed) else { return false }
        Logger(label: "etcdmain").error(
            """
            waiting to open \(error.path): \(error.problem). Raise this process's open file limit \
            (prlimit --nofile), or free descriptors (fs.file-max) and memory on this machine
            """)
        MachineClock.sleep(nanoseconds: 1_000_000_000)
        return true
    }
}
