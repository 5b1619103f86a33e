internal import NIOCore

/// Connections that have used up their quota and have more to do, in the order of their turns.
///
/// The event loop handles them in portions and reads its sockets between two portions.
struct DeferredConnections {
    /// The most bytes in one portion, up to 1 ms of work. Smaller portions lower the throughput.
    static let portionBytes = 32 * FairnessQuota.bytesMax

    private var queue = CircularBuffer<any PortConnection>()
    private var isScheduled = false

    /// Returns whether the caller has to schedule a portion, to run after all sockets have been
    /// read.
    mutating func append(_ connection: any PortConnection) -> Bool {
        queue.append(connection)
        defer { isScheduled = true }
        return !isScheduled
    }

    mutating func next() -> (any PortConnection)? { queue.popFirst() }

    /// Returns whether the caller has to schedule another portion.
    mutating func endPortion() -> Bool {
        isScheduled = !queue.isEmpty
        return isScheduled
    }
}
