import Synchronization
package import V3Model

/// A request for etcd's JSON gateway.
struct V3Call {
    /// The path below `/v3/`.
    let path: String
    let json: [UInt8]
    /// Whether a second attempt could take effect twice.
    var isWrite = false
    /// The member to ask; nil for any.
    var endpoint: String?
    var isWatch = false
    /// nil for the configured one.
    var timeout: Duration?

    init(_ path: String, _ request: some WireMessage) {
        (self.path, json) = (path, request.json(.request))
    }

    /// All fields are optional, so any JSON object would pass for an empty range or a done write.
    /// etcd omits the header only in some responses of the maintenance service.
    func canBeAnswered(by body: [UInt8]) -> Bool {
        if body.contains(#""header""#.utf8) { return true }
        let isEmpty = body.lazy.filter { $0 > UInt8(ascii: " ") }.elementsEqual("{}".utf8)
        return switch path {
        case "maintenance/alarm": isEmpty || body.contains(#""alarms""#.utf8)
        case "maintenance/defragment", "maintenance/transfer-leadership": isEmpty
        default: false
        }
    }
}

/// The token of a client's user. All members honour it.
final class V3Token: Sendable {
    private let text = Mutex<String?>(nil)

    /// Empty if auth is off; nil if the client has to authenticate.
    var value: String? {
        get { text.withLock { $0 } }
        set { text.withLock { $0 = newValue } }
    }
}

extension KVClient.V3 {
    /// Sends a call that may be repeated.
    package func read<Response: WireMessage>(
        _ path: String, _ request: some WireMessage, at endpoint: String? = nil
    ) async throws(V3ClientError) -> Response {
        var call = V3Call(path, request)
        call.endpoint = endpoint
        do {
            return try await perform(call) { stream throws(V3ClientError) in
                try await stream.message(answering: call)
            }
        } catch {
            guard let method = Self.grpcMethods[path] else { throw error }
            return try await readByGRPC(method, request, after: error)
        }
    }

    /// Sends a call that is not repeated once it may have arrived.
    package func write<Response: WireMessage>(
        _ path: String, _ request: some WireMessage, at endpoint: String? = nil
    ) async throws(V3ClientError) -> Response {
        var call = V3Call(path, request)
        (call.endpoint, call.isWrite) = (endpoint, true)
        return try await perform(call) { stream throws(V3ClientError) in
            try await stream.message(answering: call)
        }
    }

    /// Sends a write whose answer is only a header.
    func change(_ path: String, _ request: some WireMessage) async throws(V3ClientError) {
        let _: HeaderResponse = try await write(path, request)
    }

    /// Asks the preferred member, and the others if that one cannot serve the call.
    ///
    /// - Parameter receive: reads the response.
    func perform<Value>(
        _ call: V3Call, receive: (V3Response) async throws(V3ClientError) -> Value
    ) async throws(V3ClientError) -> Value {
        learnMembersIfDue()
        var failures: [EndpointFailure] = []
        for endpoint in await client.candidates(or: call.endpoint) {
            do {
                let value = try await authenticated(call, at: endpoint, receive)
                if call.endpoint == nil { client.members.prefer(endpoint) }
                return value
            } catch {
                if case .outcomeUnknown = error { client.members.avoid(endpoint) }
                guard case .unreachable(let more) = error else { throw error }
                client.members.avoid(endpoint)
                failures += more
            }
        }
        throw .unreachable(failures)
    }

    /// Repeats the call once if its token has expired. The server refuses it before any effect.
    private func authenticated<Value>(
        _ call: V3Call, at endpoint: String,
        _ receive: (V3Response) async throws(V3ClientError) -> Value
    ) async throws(V3ClientError) -> Value {
        let given = client.configuration.v3Token
        if let token = client.configuration.credentials == nil ? given : client.v3Token.value {
            do {
                return try await receive(open(call, at: endpoint, token: token))
            } catch {
                // etcd reports the expired token of a watch as a denial.
                let isStale =
                    error.status.map(Self.staleTokenStatuses.contains) == true
                    || call.isWatch && error.status == .permissionDenied
                guard isStale, client.configuration.credentials != nil else { throw error }
            }
        }
        let token = try await authenticate(at: endpoint)
        client.v3Token.value = token
        return try await receive(open(call, at: endpoint, token: token))
    }

    private static let staleTokenStatuses: Set<V3ClientError.Status> = [
        .init(.invalidAuthToken), .init(.authRevisionOld), .userNameEmpty,
    ]

    private func authenticate(at endpoint: String) async throws(V3ClientError) -> String {
        guard let credentials = client.configuration.credentials else { return "" }
        let request = AuthenticateRequest(name: credentials.user, password: credentials.password)
        do {
            let call = V3Call("auth/authenticate", request)
            let response = try await open(call, at: endpoint, token: "")
            return (try await response.message(answering: call) as AuthenticateResponse).token
        } catch {
            guard error.status == .init(.authNotEnabled) else { throw error }
            return ""
        }
    }

    private func open(_ call: V3Call, at endpoint: String, token: String)
        async throws(V3ClientError) -> V3Response
    {
        var request = HTTPRequest(
            "POST", endpoint + client.configuration.v3Path + call.path,
            headers: [("Content-Type", "application/json")],
            body: call.json)
        if !token.isEmpty { request.headers.append(("Authorization", token)) }
        // A member that has lost its leader would leave the watch without events.
        if call.isWatch { request.headers.append(("Grpc-Metadata-Hasleader", "true")) }
        let origin = V3Origin(endpoint: endpoint, isWrite: call.isWrite)
        let timeout = min(call.timeout ?? .seconds(Int32.max), client.configuration.answerTimeout)
        let response: V3Response
        do {
            let stream = try await client.transport.open(request, headerTimeout: timeout)
            response = V3Response(
                origin: origin, stream: stream, transport: client.transport, pauseMax: timeout)
        } catch {
            throw origin.error(error)
        }
        try await response.checkStatus()
        return response
    }

    /// Runs in the background, so the request does not wait.
    func learnMembersIfDue() {
        guard client.configuration.learnsMembers, client.members.isDue(every: .seconds(60)) else {
            return
        }
        Task { [weak client] in
            guard let members = try? await client?.v3.listMembers() else { return }
            client?.members.learn(members.filter { !$0.isLearner }.flatMap(\.clientURLs))
        }
    }
}
