package import NIOCore

/// A stream of HTTP/2 as its `ClientConnection` sees it. No member calls the connection before it
/// returns, and all do nothing after `reset` or the stream's end.
package protocol HTTPStream: AnyObject {
    /// The channel of all streams of the connection.
    var channel: (any Channel)? { get }
    /// The bytes of the body that HTTP/2 has not taken yet.
    var unsentBytes: Int { get }

    /// Sends `100 Continue`.
    func sendContinue()

    /// - Parameter lines: the header lines of HTTP/1, each with its end.
    func sendHead(status: Int, lines: UnsafeRawBufferPointer)

    /// Queues a part of the body. `ClientConnection.streamDrained` follows when nothing is unsent.
    func send(_ bytes: ByteBuffer)

    /// Ends the stream after the queued bytes.
    func end()

    /// Ends the stream with an error, and drops the queued bytes.
    func reset()
}
