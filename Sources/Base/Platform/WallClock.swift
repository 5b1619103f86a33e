internal import Glibc

/// The time of day. It can jump, so only texts for people and a cluster's first SYNC use it.
package enum WallClock {
    package static var unixNanoseconds: Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
