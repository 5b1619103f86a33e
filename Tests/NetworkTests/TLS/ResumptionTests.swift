import Addresses
import Foundation
import ProcessSupport
import Synchronization
import TestSupport
import Testing

@testable import TLS

/// A resumed session admits no caller that a full handshake would refuse.
@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct ResumptionTests {
    private let directory: TemporaryDirectory
    private let authority: TestAuthority

    init() throws {
        directory = try TemporaryDirectory()
        authority = try TestAuthority("one", in: "\(directory.path)/one")
    }

    private func start(clock: (@Sendable () -> Int64)? = nil) async throws -> SecureServer {
        let own = try authority.issue("m1")
        return try await SecureServer(
            TLSFiles(
                port: .client, certificate: own.certificate, key: own.key,
                trustedCAs: [authority.certificate], requiresClientCertificate: true),
            sessionClock: clock)
    }

    /// Sends a request with `openssl s_client`, and returns what that prints.
    private func ask(
        _ server: SecureServer, as caller: TestAuthority.Issued, _ version: String, resumes: Bool
    ) async throws -> String {
        let line = """
            printf 'GET / HTTP/1.1\\r\\nHost: a\\r\\nConnection: close\\r\\n\\r\\n' | \
            openssl s_client -ign_eof \(version) -connect \(server.url.hostAndPort) \
            -cert \(caller.certificate) -key \(caller.key) \
            -sess_\(resumes ? "in" : "out") \(directory.path)/session
            """
        return try await withCheckedThrowingContinuation { result in
            Thread.detachNewThread {
                result.resume(with: Result { try Invocation(["sh", "-c", line]).run().output })
            }
        }
    }

    @Test(arguments: ["-tls1_2", "-tls1_3"])
    func aSessionEndsWithItsCertificate(_ version: String) async throws {
        let passed = Atomic<Int64>(0)
        let server = try await start {
            PortSecurity.unixSeconds() + passed.load(ordering: .relaxed)
        }
        let end = Date(timeIntervalSince1970: Double(PortSecurity.unixSeconds() + 3600))
        let until = end.ISO8601Format().filter { $0.isNumber || $0 == "Z" }
        let caller = try authority.issue("brief", until: until)
        #expect(try await ask(server, as: caller, version, resumes: false).contains("200 OK"))
        passed.store(3602, ordering: .relaxed)
        let late = try await ask(server, as: caller, version, resumes: true)
        #expect(late.contains("Reused") && !late.contains("200 OK"), "\(late)")
        try await server.stop()
    }

    @Test func oldSessionsAreNotResumed() async throws {
        let (server, caller) = (try await start(), try authority.issue("caller"))
        _ = try await ask(server, as: caller, "-tls1_3", resumes: false)
        for (age, kind) in [(Int64(0), "Reused,"), (3600, "New,")] {
            server.security.reloadIfChanged(now: PortSecurity.unixSeconds() + age)
            let answer = try await ask(server, as: caller, "-tls1_3", resumes: true)
            #expect(answer.contains(kind) && answer.contains("200 OK"), "\(answer)")
        }
        try await server.stop()
    }
}
