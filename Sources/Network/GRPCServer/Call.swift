package import ClientPort
package import NIOCore

/// The outcome of a call: one of gRPC's codes and a text for the user.
package struct CallStatus: Error, Equatable, Sendable {
    package var code: UInt8
    package var message: String

    package init(code: UInt8, message: String) { (self.code, self.message) = (code, message) }

    package static let ok = CallStatus(code: 0, message: "")
}

/// The request headers and the facts of the connection that services need.
package struct CallMetadata: Equatable, Sendable {
    /// The header `token`, or else `authorization`.
    package var token: String?
    /// The header `hasleader: true`.
    package var requiresLeader: Bool
    /// The common name in the client's certificate, if the port has verified one.
    package var commonName: String?
    /// The client's IP address, or `local` on a unix socket.
    package var address = ""

    package init(token: String? = nil, requiresLeader: Bool = false, commonName: String? = nil) {
        (self.token, self.requiresLeader, self.commonName) = (token, requiresLeader, commonName)
    }
}

/// One call as a service sees it, whatever the transport. Used on its event loop only.
///
/// No member calls the call's `CallHandler` before it returns, except that `finish` calls `ended`.
package protocol Call: AnyObject {
    var metadata: CallMetadata { get }
    /// False after `finish`, a cancellation, the deadline or the loss of the connection.
    var isOpen: Bool { get }
    /// False while too much is unsent. `CallHandler.becameWritable` follows.
    var isWritable: Bool { get }
    /// Whether the calls hold so much memory that this one should not copy a large message.
    var isShortOfMemory: Bool { get }
    /// Set once a write is proposed. A deadline then ends the call with code 14 and not 4.
    var mayCommit: Bool { get set }
    var presence: CallerPresence { get set }
    /// While true, the handler receives no messages, and the client can send only a bounded amount.
    var isReadingPaused: Bool { get set }

    /// Sends one message, which `fill` writes before this returns. `ClientLoop.flush()` flushes it.
    /// Does nothing on an ended call.
    func send(size: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Void)

    /// Sends one large message of `size` bytes, which is pulled as the client takes it.
    func send(size: Int, pieces: @escaping MessagePieces)

    /// Aborts the call if its client stops reading before it has all that was sent.
    func limitStall()

    /// Ends the call after the messages that were sent. Does nothing on an ended call.
    func finish(_ status: CallStatus)

    /// Ends the observation with the call.
    func observe(_ observation: CallObservation)
}

/// The service's side of a streaming call.
package protocol CallHandler: AnyObject {
    /// Receives one request message, whose bytes are valid until this returns.
    func receive(_ message: UnsafeRawBufferPointer)
    /// The client sends no further messages. The call stays open.
    func requestsEnded()
    func becameWritable()
    /// The server stops. The handler should finish the call.
    func stop()
    /// Called once, however the call ended.
    func ended()
}

/// The implementation of a path such as `/etcdserverpb.KV/Put`.
package enum Method {
    /// Takes one request, whose bytes are valid until the closure returns. It may send any number
    /// of messages.
    case unary((any Call, UnsafeRawBufferPointer) -> Void)
    /// Starts when the headers have arrived. The transport keeps the handler until `ended`.
    case streaming((any Call) -> any CallHandler)
}

/// Appends the next bytes of a message to the buffer: some tens of kilobytes, or fewer while the
/// call `isShortOfMemory`. Returns false with the last piece.
package typealias MessagePieces = (inout ByteBuffer, _ isShortOfMemory: Bool) -> Bool
