internal import Platform

/// Measures how long a client takes to send a request or to read a response.
///
/// Many clients that send or read a byte now and then would use up the server's descriptors and
/// memory. Watches and idle connections have no time-out. All times are monotonic nanoseconds.
package struct ConnectionTimeouts {
    private var headSince: Int64?
    private var bodySince: Int64?
    private var bodyBytesAt: Int64 = 0
    private var unsentSince: Int64?
    private var unsent = 0
    package private(set) var lastUsedAt: Int64

    package init(now: Int64) { lastUsedAt = now }

    /// Whether a request's headers have arrived in part.
    package var isHeadOpen: Bool { headSince != nil }

    /// Records that a read from the socket was decoded.
    ///
    /// - Parameters:
    ///   - partsCount: the number of heads, parts of bodies and ends in it.
    ///   - isIdle: the decoder has reported no incomplete request.
    ///   - hadBytes: the read was not empty.
    package mutating func received(partsCount: Int, isIdle: Bool, hadBytes: Bool, now: Int64) {
        guard hadBytes else { return }
        if isIdle {
            bodySince = nil
            // Bytes that yield no part begin a head. A head that follows the end of a request in
            // the same read is timed only from the next read.
            headSince = partsCount == 0 ? headSince ?? now : nil
        } else {
            headSince = nil
            bodySince = bodySince ?? now
            bodyBytesAt = now
        }
    }

    /// Records the start of a request.
    package mutating func began(at now: Int64) { lastUsedAt = now }

    /// Restarts the limits of an incomplete request.
    package mutating func postpone(to now: Int64) {
        (headSince, bodySince, bodyBytesAt) = (
            headSince.map { _ in now }, bodySince.map { _ in now }, now
        )
    }

    package mutating func ended() { (headSince, bodySince) = (nil, nil) }

    package func isRequestTooSlow(_ limits: ConnectionLimits, now: Int64) -> Bool {
        if let headSince, now - headSince > limits.headTimeout.inNanoseconds { return true }
        guard let bodySince else { return false }
        return now - bodySince > limits.bodyTimeout.inNanoseconds
            || now - bodyBytesAt > limits.bodyPauseMax.inNanoseconds
    }

    /// Records that the client is reading its response.
    package mutating func isTaking() { unsentSince = nil }

    /// - Parameter unsent: the number of bytes that wait for the client. It rises and falls while a
    ///   long response is written, so each fall counts as progress.
    package mutating func isAnswerUnread(
        unsent: Int, _ limits: ConnectionLimits, now: Int64
    ) -> Bool {
        defer { self.unsent = unsent }
        guard let since = unsentSince, unsent >= self.unsent else {
            unsentSince = now
            return false
        }
        return now - since > limits.unreadAnswerTimeout.inNanoseconds
    }
}
