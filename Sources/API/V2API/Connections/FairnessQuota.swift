internal import NIOCore

/// The part of the event loop that a connection may use before others have their turn.
///
/// A client may send hundreds of requests at once, each for a megabyte. Without a limit, a hundred
/// such clients would delay all others for a second. So each connection has a quota in bytes of
/// answers. When it is used up, the connection waits for its turn (`DeferredConnections`):
///
///     answer, answer, answer ── quota used up ──▶ deferred ──▶ its turn: a new quota
///                │
///                └── end of the batch, some quota left ──▶ a new quota at once
///
/// A client with small requests is never deferred, and waits at most for the quotas of others. An
/// answer above the quota is made at once but sent in slices, one in each turn. A connection whose
/// quota is used up gets no new one with its next request, so clients that ask for much again and
/// again take turns, too.
struct FairnessQuota {
    static let bytesMax = 64 << 10
    /// The cost of a request without its answer. Copying so many bytes takes about as long.
    static let requestBytes = 512
    /// The most that one turn sends of one answer.
    static let sliceBytesMax = 4 * bytesMax
    /// Sent without slicing, because a small remainder is not worth a turn.
    static let wholeBytesMax = 6 * bytesMax

    private var left = bytesMax

    var isUsedUp: Bool { left <= 0 }
    /// More than `bytesMax` if an answer is larger.
    var spent: Int { Self.bytesMax - left }

    mutating func spend(bytes: Int) { left -= bytes + Self.requestBytes }

    mutating func renew() { left = Self.bytesMax }

    /// The answers of a batch were sent.
    mutating func endBatch() { if !isUsedUp { renew() } }
}

/// Connections that have used up their quota and have more to do, in the order of their turns.
///
/// The event loop handles them in portions and reads its sockets between two portions.
struct DeferredConnections {
    /// The most bytes in one portion, up to 1 ms of work. Smaller portions lower the throughput.
    static let portionBytes = 32 * FairnessQuota.bytesMax
    /// The event loop runs due tasks before it reads its sockets. With this pause the sockets come
    /// first.
    static let pause = TimeAmount.microseconds(10)

    private var line = CircularBuffer<ConnectionHandler>()
    private var isScheduled = false

    var isEmpty: Bool { line.isEmpty }

    /// Returns whether the caller has to schedule a portion, to run after all sockets have been
    /// read.
    mutating func append(_ connection: ConnectionHandler) -> Bool {
        line.append(connection)
        defer { isScheduled = true }
        return !isScheduled
    }

    mutating func next() -> ConnectionHandler? { line.popFirst() }

    /// Returns whether the caller has to schedule another portion after the pause.
    mutating func endPortion() -> Bool {
        isScheduled = !line.isEmpty
        return isScheduled
    }
}

extension ClientServer {
    func queueTurn(of connection: ConnectionHandler) {
        guard deferred.append(connection) else { return }
        eventLoop.assumeIsolated().execute { [self] in doPortion() }
    }

    private func doPortion() {
        var left = DeferredConnections.portionBytes
        while left > 0, let connection = deferred.next() { left -= connection.takeTurn() }
        flush()
        guard deferred.endPortion() else { return }
        _ = eventLoop.assumeIsolated().scheduleTask(in: DeferredConnections.pause) { [self] in
            doPortion()
        }
    }
}
