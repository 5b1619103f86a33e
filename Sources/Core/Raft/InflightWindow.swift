import DequeModule

/// The unacknowledged appends to one follower, oldest first.
struct InflightWindow: Sendable {
    struct Limits: Sendable {
        var messages: Int
        var bytes: Int
        /// Bytes of repeated probes.
        var probeBytes: Int
    }

    private struct Flight: Sendable {
        var lastIndex: UInt64
        var bytes: Int
    }

    private var flights = Deque<Flight>()
    private(set) var bytes = 0

    var count: Int { flights.count }

    func isFull(_ limits: Limits) -> Bool {
        flights.count >= limits.messages || bytes >= limits.bytes
    }

    mutating func add(lastIndex: UInt64, bytes: Int) {
        assert(flights.last.map { $0.lastIndex < lastIndex } ?? true, "appends go out in order")
        flights.append(Flight(lastIndex: lastIndex, bytes: bytes))
        self.bytes += bytes
    }

    /// Removes appends that the follower acknowledged.
    mutating func free(through index: UInt64) {
        while let first = flights.first, first.lastIndex <= index {
            bytes -= flights.removeFirst().bytes
        }
        assert(bytes >= 0)
    }

    mutating func removeAll() {
        flights.removeAll(keepingCapacity: true)
        bytes = 0
    }
}
