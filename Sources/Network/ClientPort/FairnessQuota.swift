/// The part of the event loop that a connection may use before others have their turn.
///
/// A client may send hundreds of requests at once, each for a megabyte. Without a limit, a hundred
/// such clients would delay all others for a second. So each connection has a quota in bytes of
/// answers. When it is used up, the connection waits for its turn (`ClientLoop.scheduleTurn`):
///
///     answer, answer, answer ── quota used up ──▶ deferred ──▶ its turn: a new quota
///                │
///                └── end of the batch, some quota left ──▶ a new quota at once
///
/// A client with small requests is never deferred, and waits at most for the quotas of others. An
/// answer above the quota is made at once but sent in slices, one in each turn. A connection whose
/// quota is used up gets no new one with its next request, so clients that repeat large
/// requests take turns, too.
@usableFromInline package struct FairnessQuota {
    @inlinable package static var bytesMax: Int { 64 << 10 }
    /// The cost of a request without its answer. A copy of this size takes about as long.
    @inlinable static var requestBytes: Int { 512 }
    /// The most that one turn sends of one answer.
    package static var sliceBytesMax: Int { 4 * bytesMax }
    /// Up to this size, output is sent whole, because a small remainder is not worth a turn.
    @inlinable package static var wholeBytesMax: Int { 6 * bytesMax }

    @usableFromInline var left = bytesMax
    private var isWaitingForTurn = false

    package init() {}

    @inlinable package var isUsedUp: Bool { left <= 0 }
    /// More than `bytesMax` if an answer is larger.
    package var spent: Int { Self.bytesMax - left }

    @inlinable package mutating func spend(bytes: Int) { left -= bytes + Self.requestBytes }

    @inlinable package mutating func renew() { left = Self.bytesMax }

    /// Renews the quota after the answers of a batch were sent, unless it is used up.
    @inlinable package mutating func endBatch() { if !isUsedUp { renew() } }

    /// Returns whether the connection has to schedule a turn, because none is pending.
    package mutating func requestTurn() -> Bool {
        defer { isWaitingForTurn = true }
        return !isWaitingForTurn
    }

    package mutating func beginTurn() { isWaitingForTurn = false }
}
