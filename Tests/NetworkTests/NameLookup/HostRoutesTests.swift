import Addresses
import Dispatch
import KVClient
import NIOCore
import NameLookup
import ProcessSupport
import TLS
import TestSupport
import Testing

/// The client's connections to hosts with names.
@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct HostRoutesTests {
    @Test func findsTheAddressThatServesAndVerifiesTheName() async throws {
        let directory = try TemporaryDirectory()
        let authority = try TestAuthority("one", in: directory.path("one"))
        let issued = try authority.issue("m1", names: "DNS:db.test")
        let server = try await SecureServer(
            .init(
                port: .client, certificate: issued.certificate, key: issued.key, trustedCAs: [],
                requiresClientCertificate: false))
        let addresses = try ["127.0.0.2", "127.0.0.1"].map {
            try SocketAddress(ipAddress: $0, port: 0)
        }
        let gate = DispatchGroup()
        gate.enter()
        defer { gate.leave() }
        let transport = try HTTPTransport(
            tls: .init(trustedAuthorities: authority.certificate), connectTimeout: .seconds(3600),
            hosts: HostTable { host, _ in
                if host == "hangs.test" { gate.wait() }
                return .success(addresses)
            })
        let port = server.url.port
        @Sendable func failure(_ host: String) async -> TransportError? {
            let request = HTTPRequest("GET", "https://\(host):\(port)/")
            do { _ = try await transport.send(request, headerTimeout: nil) } catch { return error }
            return nil
        }
        let hanging = Task { await failure("hangs.test") }
        #expect(await failure("db.test") == nil)
        #expect(await failure("other.test")?.tlsProblem == .wrongHost)
        let urls = ["https://hangs.test:1", "https://db.test:1"]
        #expect(await transport.resolvedFirst(urls) == urls.reversed())
        hanging.cancel()
        #expect(await hanging.value?.kind == .cancelled)
        try await server.stop()
        withExtendedLifetime(directory) {}
    }
}
