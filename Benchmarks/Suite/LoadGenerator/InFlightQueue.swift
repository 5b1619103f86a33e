/// The unanswered requests of a connection, oldest first, because HTTP/1.1 answers in order. A ring
/// buffer of fixed size.
package struct InFlightQueue: Sendable {
    package struct Request: Equatable, Sendable {
        package var operation: Operation
        /// The scheduled time of the request.
        package var intended: Nanoseconds

        package init(_ operation: Operation, intended: Nanoseconds) {
            self.operation = operation
            self.intended = intended
        }
    }

    private var ring: [Request]
    private var head = 0
    package private(set) var count = 0

    package init(depth: Int) {
        precondition(depth > 0)
        ring = Array(repeating: Request(.put, intended: 0), count: depth)
    }

    package var isFull: Bool { count == ring.count }
    package var isEmpty: Bool { count == 0 }

    package mutating func push(_ request: Request) {
        precondition(!isFull, "more requests in flight than the depth")
        var tail = head + count
        if tail >= ring.count { tail -= ring.count }
        ring[tail] = request
        count += 1
    }

    /// Removes and returns the oldest request, or nil if there is none.
    package mutating func pop() -> Request? {
        guard count > 0 else { return nil }
        let request = ring[head]
        head += 1
        if head == ring.count { head = 0 }
        count -= 1
        return request
    }
}
