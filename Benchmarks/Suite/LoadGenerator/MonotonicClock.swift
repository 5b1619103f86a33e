internal import Glibc
internal import Platform

/// A time of the monotonic clock, or the difference of two, in nanoseconds.
package typealias Nanoseconds = UInt64

package enum MonotonicClock {
    package static func now() -> Nanoseconds { Nanoseconds(MachineClock.monotonicNanoseconds) }

    /// CPU time used by the calling thread.
    package static func threadCPU() -> Nanoseconds {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return Nanoseconds(time.tv_sec) * 1_000_000_000 + Nanoseconds(time.tv_nsec)
    }
}

extension Duration {
    /// The duration in whole nanoseconds, or 0 if it is negative.
    package var nanosecondsClamped: Nanoseconds { Nanoseconds(max(0, inNanoseconds)) }

    package var inSeconds: Double {
        Double(components.seconds) + Double(components.attoseconds) / 1e18
    }
}
