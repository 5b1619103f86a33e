import Foundation
import V3Model

/// With auth on, etcd's gateway refuses each certificate that has a common name. The calls that
/// show a cluster's state then go by gRPC.
extension KVClient.V3 {
    static let grpcMethods = [
        "cluster/member/list": "Cluster/MemberList", "maintenance/status": "Maintenance/Status",
    ]

    /// Returns the endpoint whose gateway has refused the certificate, or nil for any other error.
    static func gatewayRefusing(_ error: V3ClientError) -> String? {
        guard case .notEtcd(let failure) = error, failure.reason.contains("CommonName of client")
        else { return nil }
        return failure.endpoint
    }

    func readByGRPC<Response: WireMessage>(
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
        var configuration = client.configuration
        configuration.tls.offersHTTP2 = true
        let body: [UInt8]
        do throws(TransportError) {
            body = try await HTTPTransport(
                tls: configuration.tls, connectTimeout: configuration.connectTimeout
            ).send(request, headerTimeout: configuration.answerTimeout).body
        } catch {
            throw origin.error(error)
        }
        // The reason of a refusal is in the trailers, which the HTTP client does not pass on.
        guard body.count >= prefix.count else {
            throw .refused(.permissionDenied)
        }
        do { return try Response.decode(Array(body.dropFirst(prefix.count))) } catch {
            throw origin.notEtcd("\(error)")
        }
    }
}
