import CKvd
import Glibc

/// Clocks that do not change when the wall clock is set.
public enum MachineClock {
    /// Time since boot, suspend included (CLOCK_BOOTTIME).
    public static var sinceBoot: Duration { .nanoseconds(sinceBootNanoseconds) }

    /// TTLs use this clock, because they run on while the machine sleeps.
    package static var sinceBootNanoseconds: Int64 { kvd_boottime_nanoseconds() }

    package static func sleep(nanoseconds: Int64) {
        var rest = timespec(
            tv_sec: Int(nanoseconds / 1_000_000_000), tv_nsec: Int(nanoseconds % 1_000_000_000))
        var left = timespec()
        while nanosleep(&rest, &left) != 0, errno == EINTR { rest = left }
    }

    /// Time since an arbitrary start, for measuring (CLOCK_MONOTONIC).
    public static var monotonicNanoseconds: Int64 { kvd_monotonic_nanoseconds() }
}
