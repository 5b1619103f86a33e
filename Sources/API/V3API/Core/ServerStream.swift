internal import GRPCServer
internal import V3Model

/// A call with one request that has to learn when it becomes writable or ends.
protocol ServerStream: AnyObject {
    associatedtype Request: WireMessage

    /// An error ends the call.
    func start(_ request: Request, by caller: Caller) throws(V3Error)
    func becameWritable()
    /// The server stops, and ends the call after this.
    func willStop()
    func ended()
}

extension ServerStream {
    func willStop() {}
}

extension V3Loop {
    /// Returns a method that admits a stream, and ends it if it requires a leader and has none.
    ///
    /// - Parameter isUnary: whether the client sees a call with one response. That needs a leader
    ///   only at its start.
    func streaming(
        isUnary: Bool = false, _ makeHandler: @escaping (any Call) -> any CallHandler
    ) -> Method {
        .streaming { [unowned self] call in
            call.attempt { () throws(V3Error) in try admit(call) }
            if call.metadata.requiresLeader, !isUnary { service(LeaderRequirement.self)?.add(call) }
            return makeHandler(call)
        }
    }

    /// As `streaming`. It also decodes the request and identifies the user.
    func serverStream(
        isUnary: Bool = false, _ makeStream: @escaping (any Call) -> some ServerStream
    ) -> Method {
        streaming(isUnary: isUnary) { [unowned self] in
            SingleRequestHandler(makeStream($0), $0, self)
        }
    }
}

private final class SingleRequestHandler<Stream: ServerStream>: CallHandler {
    private let stream: Stream
    private let call: any Call
    private let v3: V3Loop
    private var hasRequest = false

    init(_ stream: Stream, _ call: any Call, _ v3: V3Loop) {
        (self.stream, self.call, self.v3) = (stream, call, v3)
    }

    func receive(_ message: UnsafeRawBufferPointer) {
        guard !exchange(&hasRequest, with: true) else { return }
        WaitingRequests(member: v3.member).serve(call, bytes: message.count) { start(message) }
    }

    private func start(_ message: UnsafeRawBufferPointer) {
        let request: Stream.Request
        do { request = try v3.decode(message) } catch { return call.finish(error) }
        v3.identify(call) { [call, stream] caller in
            guard call.isOpen else { return }
            (call as? AuditedCall)?.describe(request, by: caller)
            call.attempt { () throws(V3Error) in try stream.start(request, by: caller.get()) }
        }
    }

    func requestsEnded() {
        guard !hasRequest else { return }
        call.finish(V3Error(code: 13, message: "grpc: the request ended without a message"))
    }

    func becameWritable() { stream.becameWritable() }

    func stop() {
        stream.willStop()
        call.finish(V3Error.stopped)
    }

    func ended() { stream.ended() }
}
