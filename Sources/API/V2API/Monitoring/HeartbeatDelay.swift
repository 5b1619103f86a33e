internal import Cluster
internal import MemberEngine
internal import Logging
internal import Platform

/// Detects heartbeats that a leader sends late. They are sent at the ticks of the event loop, so a
/// late one means that the loop or the machine was busy.
struct HeartbeatDelay {
    private var lastAt: Int64?

    /// Takes one tick, at `now` in monotonic nanoseconds.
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

extension MemberPages {
    /// Logs a late heartbeat in etcd's words, which alerts look for.
    func checkHeartbeat(now: Int64) {
        let leadsOthers = engine.isLeader && engine.membership.ids.count > 1
        let interval = engine.configuration.heartbeatInterval.inNanoseconds
        guard let delay = heartbeatDelay.tick(now: now, interval: leadsOthers ? interval : nil)
        else { return }
        lateHeartbeats += 1
        var text = ByteWriter(capacity: 32)
        text.append(duration: delay)
        let duration = String(decoding: text.bytes, as: UTF8.self)
        serverLog.warning(
            "failed to send out heartbeat on time (deadline exceeded for \(duration))")
        serverLog.warning("server is likely overloaded")
    }
}
