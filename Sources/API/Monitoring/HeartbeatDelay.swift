/// Detects heartbeats that a leader sends late. They are sent at the ticks of the event loop, so a
/// late one means that the loop or the machine was busy.
struct HeartbeatDelay {
    private var lastAt: Int64?

    /// Records a tick, at `now` in monotonic nanoseconds.
    ///
    /// Returns by how much the heartbeat is later than two intervals, which etcd allows, or nil if
    /// it is in time.
    ///
    /// - Parameter interval: between two heartbeats; nil if this member sends none.
    mutating func tick(now: Int64, interval: Int64?) -> Int64? {
        guard let interval else {
            lastAt = nil
            return nil
        }
        defer { lastAt = now }
        guard let lastAt, now - lastAt > 2 * interval else { return nil }
        return now - lastAt - 2 * interval
    }
}
