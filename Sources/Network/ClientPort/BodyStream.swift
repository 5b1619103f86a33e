/// The body of an answer that is made while it is sent.
package protocol BodyStream: AnyObject, Sendable {
    /// Returns the next bytes, or nil at the end. Called on threads that may block, one call at a
    /// time.
    ///
    /// Logs an error before it throws it, because the client only sees that the answer ends too
    /// early.
    func next() throws -> [UInt8]?
}
