import Addresses
import AsyncHTTPClient
import NIOCore
import NIOHTTP1

@testable import KVClient
@testable import TLS

/// The client's transport, with the files of a member.
struct TestClient {
    private let transport: HTTPTransport

    init(_ files: MemberFiles) throws {
        transport = try HTTPTransport(
            tls: .init(
                trustedAuthorities: files.trustedCAs.first, certificate: files.certificate,
                key: files.key), connectTimeout: .seconds(60))
    }

    /// Returns the answer's body or the error.
    func get(_ server: SecureServer) async -> String {
        do {
            let request = HTTPRequest("GET", "\(server.url)/")
            let answer = try await transport.send(request, headerTimeout: .seconds(60))
            return String(decoding: answer.body, as: UTF8.self)
        } catch {
            return error.description
        }
    }

    /// Verifies the server as if its address were that of `host`.
    static func get(
        _ server: SecureServer, as host: String, _ files: MemberFiles
    ) async throws -> String {
        let certificates = try LoadedCertificates(.init(trustedAuthorities: files.trustedCAs.first))
        var pools = PoolSelector(certificates, connectTimeout: .seconds(60))
        let pool = pools.pool(for: .host(host))
        defer { withExtendedLifetime(pool) {} }
        do {
            let request = HTTPClientRequest(url: "\(server.url)/")
            return try await pool.client.execute(request, timeout: .seconds(60)).status.reasonPhrase
                .lowercased()
        } catch {
            return TransportError(error).description
        }
    }
}
