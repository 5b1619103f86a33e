internal import GRPCServer
internal import V3Model

/// Stands in for the handler of a stream during a check. The requests wait in the transport.
final class HeldStream: CallHandler {
    private let call: any Call
    private var handler: (any CallHandler)?

    init(_ call: any Call) {
        self.call = call
        call.isReadingPaused = true
    }

    func start(_ open: (any Call) -> any CallHandler) {
        guard call.isOpen else { return }
        // The requests come in a later turn. The handler may pause them again for its own check.
        call.isReadingPaused = false
        let handler = open(call)
        if call.isOpen { self.handler = handler } else { handler.ended() }
    }

    func receive(_ message: UnsafeRawBufferPointer) { handler?.receive(message) }
    func requestsEnded() { handler?.requestsEnded() }
    func becameWritable() { handler?.becameWritable() }
    func stop() { if let handler { handler.stop() } else { call.finish(V3Error.stopped) } }
    func ended() { handler.take()?.ended() }
}
