internal import ClientPort

/// The time that watches may take before the event loop serves its sockets again.
struct Turn {
    /// Reading the clock costs about as much as this many steps.
    private static let stepsPerLook = 32

    private let clock: PortClock
    private var deadline: Int64
    private var steps = 0
    private(set) var isOver = false

    init(nanoseconds: Int64, by clock: PortClock) {
        (self.clock, deadline) = (clock, clock.monotonic + nanoseconds)
    }

    /// Counts work. A step is about the cost of matching one event.
    mutating func count(steps more: Int) {
        steps += more
        guard steps >= Self.stepsPerLook else { return }
        steps = 0
        isOver = clock.monotonic >= deadline
    }

    /// Counts a response, and its share of the system calls that follow the turn.
    mutating func countResponse() {
        deadline -= 2_000
        count(steps: Self.stepsPerLook / 4)
    }
}
