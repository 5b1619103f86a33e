import V3Model

/// The member that a call went to. Decides what a failure means for that call.
struct V3Origin {
    let endpoint: String
    let isWrite: Bool

    func error(_ error: TransportError) -> V3ClientError {
        error.kind == .cancelled
            ? .cancelled : unavailable(error.description, isUnsent: error.isUnsent)
    }

    func error(_ body: ErrorBody) -> V3ClientError {
        let status = V3ClientError.Status(
            code: Int(max(body.code, body.grpcCode)), message: body.message)
        // Later versions give this refusal another code.
        if status.message == V3Error.notForLearner.message {
            return unavailable(status.message, isUnsent: true)
        }
        let isUnavailable = [1, 4, 14].contains(status.code) && status != .init(.unhealthy)
        // The response alone was too large.
        let wasApplied = status.message.hasPrefix("etcdserver: the write was applied")
        return isUnavailable || wasApplied ? unavailable(status.message) : .refused(status)
    }

    func unavailable(_ reason: String, isUnsent: Bool = false) -> V3ClientError {
        let failure = EndpointFailure(endpoint, reason)
        return isWrite && !isUnsent ? .outcomeUnknown(failure) : .unreachable([failure])
    }

    func notEtcd(_ reason: String) -> V3ClientError { .notEtcd(EndpointFailure(endpoint, reason)) }
}

/// A response of the gateway whose body is still arriving.
struct V3Response {
    private static let errorBytesMax = 64 << 10

    let origin: V3Origin
    let stream: HTTPStream
    let transport: HTTPTransport
    /// The longest silence within a body that is not endless.
    let pauseMax: Duration

    /// Throws the error of a response that is not a success.
    func checkStatus() async throws(V3ClientError) {
        guard stream.status != 200 else { return }
        var body: [UInt8] = []
        while body.count < Self.errorBytesMax, let bytes = try await nextBytes() { body += bytes }
        if let error = try? ErrorBody(json: body), error.code != 0 { throw origin.error(error) }
        if let error = try? StreamLine<EmptyMessage>(json: body).error { throw origin.error(error) }
        let text = String(decoding: body.prefix(200).prefix { $0 >= 0x20 }, as: UTF8.self)
        switch stream.status {
        case 404:
            throw origin.notEtcd(
                "it needs kvd or etcd 3.4 or later, with --enable-grpc-gateway, "
                    + "which a configuration file of etcd has to set"
            )
        case 500...: throw origin.unavailable("HTTP status \(stream.status) \(text)")
        default: throw origin.notEtcd("HTTP status \(stream.status) \(text)")
        }
    }

    /// Reads the whole body as one message.
    func message<Message: WireMessage>(answering call: V3Call) async throws(V3ClientError)
        -> Message
    {
        var body: [UInt8] = []
        while let bytes = try await nextBytes() { body += bytes }
        guard call.canBeAnswered(by: body) else {
            throw origin.notEtcd("its response has no header")
        }
        do { return try Message(json: body) } catch { throw origin.notEtcd("\(error)") }
    }

    /// Returns nil at the end of the body.
    ///
    /// - Parameter isEndless: the wait goes on as long as the member answers other requests.
    func nextBytes(isEndless: Bool = false) async throws(V3ClientError) -> [UInt8]? {
        let (transport, limit) = (transport, pauseMax)
        let probe = HTTPRequest("GET", origin.endpoint + "/version")
        do {
            guard isEndless else { return try await stream.next(within: limit) }
            return try await stream.next(within: limit * 3) {
                (try? await transport.send(probe, headerTimeout: limit)) != nil
            }
        } catch {
            throw origin.error(error)
        }
    }
}

/// The answers of a stream, each a line. One task at a time uses it.
final class V3Lines<Message: WireMessage> {
    let response: V3Response
    private var lines = LineSplitter()
    private var hasEnded = false
    private var hasAnswered = false

    init(_ response: V3Response) { self.response = response }

    /// Returns the next answer, which has to exist.
    func first() async throws(V3ClientError) -> Message {
        if let message = try await next() { return message }
        throw response.origin.unavailable("the stream has ended without an answer")
    }

    /// Returns nil after the last answer of a stream that ends well.
    ///
    /// - Parameter isEndless: the answer may take any time.
    func next(isEndless: Bool = false) async throws(V3ClientError) -> Message? {
        while true {
            while let text = lines.next() {
                if !text.isEmpty { return try message(in: text) }
            }
            guard !hasEnded else { return nil }
            append(try await response.nextBytes(isEndless: isEndless))
        }
    }

    /// Returns whether the next answer begins in time. Otherwise the stream is closed.
    func begins(within limit: Duration) async throws(V3ClientError) -> Bool {
        guard lines.isEmpty, !hasEnded else { return true }
        do { append(try await response.stream.next(within: limit)) } catch {
            guard error.kind == .timedOut else { throw response.origin.error(error) }
            return false
        }
        return true
    }

    private func append(_ bytes: [UInt8]?) {
        hasEnded = bytes == nil
        // etcd 3.5 writes no newline after an error.
        lines.append(bytes ?? [UInt8(ascii: "\n")])
    }

    private func message(in text: [UInt8]) throws(V3ClientError) -> Message {
        let line: StreamLine<Message>
        do { line = try StreamLine(json: text) } catch {
            guard hasEnded, hasAnswered else { throw response.origin.notEtcd("\(error)") }
            throw response.origin.unavailable("the stream has ended within an answer")
        }
        hasAnswered = true
        if let error = line.error { throw response.origin.error(error) }
        return line.result
    }
}

/// An error of the gateway. It has one of the two codes, by the version and the kind of call.
struct ErrorBody: WireMessage {
    var code: UInt32 = 0
    var grpcCode: UInt32 = 0
    var message = ""

    mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "code", &code)
        fields.field(2, "grpc_code", &grpcCode)
        fields.field(3, "message", &message)
    }
}

private struct StreamLine<Message: WireMessage>: WireMessage {
    var result = Message()
    var error: ErrorBody?

    mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "result", &result)
        fields.field(2, "error", optional: &error)
    }
}
