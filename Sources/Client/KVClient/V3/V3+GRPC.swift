import Foundation
import V3Model

/// With auth on, etcd's gateway refuses each certificate that has a common name. With
/// `--listen-client-http-urls`, its advertised URLs have no gateway. The calls that show a
/// cluster's state then go by gRPC.
extension KVClient.V3 {
    static let grpcMethods = [
        "cluster/member/list": "Cluster/MemberList", "maintenance/status": "Maintenance/Status",
    ]

    /// Repeats a call by gRPC if the gateway's `error` calls for that, and throws it otherwise.
    func readByGRPC<Response: WireMessage>(
        _ method: String, _ request: some WireMessage, after error: V3ClientError
    ) async throws(V3ClientError) -> Response {
        if case .notEtcd(let failure) = error, failure.reason.contains("CommonName of client") {
            return try await readByGRPC(method, request, at: failure.endpoint)
        }
        guard case .unreachable(let failures) = error else { throw error }
        for failure in failures where TransportError.suggestsGRPC(failure.reason) {
            do { return try await readByGRPC(method, request, at: failure.endpoint) } catch {
                if error.status != nil { throw error }
            }
        }
        throw error
    }

    private func readByGRPC<Response: WireMessage>(
        _ method: String, _ request: some WireMessage, at endpoint: String
    ) async throws(V3ClientError) -> Response {
        var token = client.configuration.v3Token
        if let user = client.configuration.credentials {
            let login = AuthenticateRequest(name: user.user, password: user.password)
            let response: AuthenticateResponse = try await call(
                "Auth/Authenticate", login, at: endpoint)
            token = response.token
        }
        return try await call(method, request, at: endpoint, token: token)
    }

    private func call<Response: WireMessage>(
        _ method: String, _ message: some WireMessage, at endpoint: String, token: String = ""
    ) async throws(V3ClientError) -> Response {
        let (origin, bytes) = (V3Origin(endpoint: endpoint, isWrite: false), message.encoded())
        let prefix = [0] + withUnsafeBytes(of: UInt32(clamping: bytes.count).bigEndian, Array.init)
        var request = HTTPRequest(
            "POST", "\(endpoint)/etcdserverpb.\(method)",
            headers: [("Content-Type", "application/grpc")], body: prefix + bytes)
        if !token.isEmpty { request.headers.append(("token", token)) }
        let body: [UInt8]
        do { body = try await sendByHTTP2(request) } catch { throw origin.error(error) }
        // The reason of a refusal is in the trailers, which the HTTP client does not pass on.
        guard body.count >= prefix.count else {
            throw .refused(.permissionDenied)
        }
        do { return try Response.decode(Array(body.dropFirst(prefix.count))) } catch {
            throw origin.notEtcd("\(error)")
        }
    }

    private func sendByHTTP2(_ request: HTTPRequest) async throws(TransportError) -> [UInt8] {
        var configuration = client.configuration
        if request.url.lowercased().hasPrefix("http:") {
            return try await CleartextHTTP2.send(request, within: configuration.answerTimeout)
        }
        configuration.tls.offersHTTP2 = true
        return try await HTTPTransport(
            tls: configuration.tls, connectTimeout: configuration.connectTimeout
        ).send(request, headerTimeout: configuration.answerTimeout).body
    }
}
