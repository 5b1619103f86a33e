internal import HTTPServer
internal import Logging
internal import NIOCore

/// Keeps the kernel's send queues of one event loop within `Budget.sendQueues`. A cgroup is charged
/// for them and cannot reclaim them, and each grows to megabytes if its client stops reading.
///
///     up to a quarter of the budget   the kernel sizes the queues
///     above                           a socket takes only its part of the budget
///     above the budget                the connections that have lagged longest are reset
///
/// A connection is charged for what it writes. The queues are measured only when those charges add
/// up, so a client that keeps up costs almost no system call.
package final class SendQueues {
    /// The bytes for one socket that have not been charged yet.
    package struct Meter {
        private let unsentBytesMax: Int
        private var bytes = 0
        private var bytesMax = SendQueues.stepBytesMin

        /// - Parameter unsentBytesMax: the socket's usual limit; 0 for the system's.
        package init(unsentBytesMax: Int = 0) { self.unsentBytesMax = unsentBytesMax }

        /// Must be called before a write. Returns whether a `charge` is due.
        @inline(__always)
        package mutating func add(_ count: Int) -> Bool {
            bytes += count
            return bytes > bytesMax
        }

        package mutating func charge(_ connection: any PortConnection, in queues: SendQueues) {
            bytesMax = queues.charge(exchange(&bytes, with: 0), to: connection, unsentBytesMax)
        }
    }

    private struct Queue {
        let connection: any PortConnection
        /// Orders the queues by when they were last seen empty.
        let number: Int
        let usualLimit: Int
        var bytes = 0
        var isLimited = false
    }

    /// A connection may write this much before it reports.
    private static let stepBytesMin = 2 << 10
    private static let stepBytesMax = 256 << 10
    private static let log = Logger(label: "etcdhttp")

    private let share = Budget.Share(of: .sendQueues)
    private let counts: ConnectionCounts
    private let eventLoop: any EventLoop
    private var queues: [UInt32: Queue] = [:]
    private var lastNumber = 0
    /// The charges since the last measurement.
    private var unmeasuredBytes = 0
    private var willReset = false

    init(_ counts: ConnectionCounts, _ eventLoop: any EventLoop) {
        (self.counts, self.eventLoop) = (counts, eventLoop)
    }

    private var budget: Budget { share.budget }
    private var isTight: Bool { budget.used > budget.limit / 4 }

    /// Returns the bytes that may follow without another call.
    private func charge(_ bytes: Int, to connection: any PortConnection, _ usualLimit: Int) -> Int {
        guard budget.limit < .max else { return Self.stepBytesMax }
        if unmeasuredBytes > budget.limit / 8 { measure() }
        let part = budget.limit / 4 / max(1, counts.open)
        let stepBytes = min(max(part, Self.stepBytesMin), Self.stepBytesMax)
        lastNumber += 1
        var queue =
            queues[connection.slot]
            ?? Queue(connection: connection, number: lastNumber, usualLimit: usualLimit)
        queue.bytes += bytes
        unmeasuredBytes += bytes
        share.resize(to: share.size + bytes)
        if isTight, !exchange(&queue.isLimited, with: true) {
            connection.channel?.limitUnsentBytes(to: stepBytes)
        }
        queues[connection.slot] = queue
        return stepBytes
    }

    func remove(slot: UInt32) {
        guard let queue = queues.removeValue(forKey: slot) else { return }
        share.resize(to: share.size - queue.bytes)
    }

    /// Replaces the charges by the queues' real sizes. Must be called about once a second.
    func measure() {
        queues = queues.compactMapValues { queue in
            guard let channel = queue.connection.channel else { return nil }
            var queue = queue
            queue.bytes = channel.sendQueueBytes + queue.connection.unsentMemoryBytes
            if queue.bytes + channel.queuedBytes > 0 { return queue }
            if queue.isLimited { channel.limitUnsentBytes(to: queue.usualLimit) }
            return nil
        }
        unmeasuredBytes = 0
        share.resize(to: queues.values.reduce(0) { $0 + $1.bytes })
        guard budget.isExceeded, !exchange(&willReset, with: true) else { return }
        // The caller may be writing to one of these connections.
        eventLoop.assumeIsolated().execute { [self] in resetOldest() }
    }

    private func resetOldest() {
        measure()
        willReset = false
        var count = 0
        for (slot, queue) in queues.sorted(by: { $0.value.number < $1.value.number }) {
            // A loop that holds little leaves this to the other loops.
            guard budget.isExceeded, share.size > budget.limit / 32 else { break }
            remove(slot: slot)
            // The kernel would keep the queue after an orderly close.
            queue.connection.channel?.resetOnClose()
            queue.connection.cut()
            counts.countStalled()
            count += 1
        }
        guard count > 0 else { return }
        Self.log.warning(
            """
            closed connections of clients: their unread responses take too much memory in the \
            kernel. Look for clients that do not read, or raise the memory limit
            """)
    }
}
