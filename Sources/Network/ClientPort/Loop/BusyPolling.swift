internal import Platform
internal import Glibc

/// Polls the socket of a lone client for its next request.
///
/// A client that sends one request at a time sends the next one some microseconds after the answer.
/// If the event loop sleeps by then, waking it costs more than the request, above all on virtual
/// machines. So after an answer to the only active connection, its socket is polled for up to
/// `window`:
///
///     read ─▶ answer ─▶ poll, poll, poll ─▶ read            a hit: worth it
///     read ─▶ answer ─▶ poll … window over ─▶ sleep         a miss
///
/// Nothing else is served meanwhile, so the window is short, and only used after many requests of
/// one connection in a row. After some misses, more and more answers pass without polling. It is
/// off if the process can use only one processor, because the client or the log needs that time.
struct BusyPolling {
    private static let window: Int64 = 50_000
    private static let streakMin = 16

    private let isPossible: Bool
    /// The connection of the last request.
    private var slot: UInt32 = .max
    private var streak = 0
    private var backoff = PollBackoff()

    init(processorCount: Int = Processors.usableCount) {
        isPossible = processorCount > 1
    }

    mutating func requestBegan(in slot: UInt32, isAlone: Bool = true) {
        if slot != self.slot || !isAlone { (self.slot, streak) = (slot, 0) }
    }

    /// Whether to poll after the only answer of this turn, which went to the connection in `slot`.
    mutating func isWorthwhile(after slot: UInt32) -> Bool {
        guard isPossible else { return false }
        requestBegan(in: slot)
        streak += 1
        return hasLoneClient && backoff.attempts()
    }

    /// Whether the last requests all came from one connection.
    var hasLoneClient: Bool { streak >= Self.streakMin }

    /// Polls until the socket has input or the window ends.
    mutating func wait(for socket: CInt) {
        let deadline = MachineClock.monotonicNanoseconds + Self.window
        var query = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
        repeat {
            if poll(&query, 1, 0) != 0 { return backoff.hit() }
        } while MachineClock.monotonicNanoseconds < deadline
        backoff.missed()
    }
}
