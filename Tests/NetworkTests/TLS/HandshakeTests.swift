import Logging
import Platform
import Addresses
import Foundation
import NIOCore
import NIOPosix
import ProcessSupport
import TestSupport
import Testing

@testable import Sockets
@testable import TLS

/// TLS connections on loopback: which are refused, and how both sides explain it.
@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct HandshakeTests {
    private let directory: TemporaryDirectory
    private let authority: TestAuthority
    private let otherAuthority: TestAuthority
    private let member: TestAuthority.Issued

    init() throws {
        directory = try TemporaryDirectory()
        authority = try TestAuthority("one", in: "\(directory.path)/one")
        otherAuthority = try TestAuthority("two", in: "\(directory.path)/two")
        member = try authority.issue("m1")
    }

    private func files(
        _ issued: TestAuthority.Issued?, trusting: TestAuthority? = nil, auth: Bool = true
    ) -> TLSFiles {
        TLSFiles(
            port: .peer, certificate: issued?.certificate, key: issued?.key,
            trustedCAs: [(trusting ?? authority).certificate], requiresClientCertificate: auth)
    }

    /// Runs `body` while a server uses `files`.
    private func serving(
        _ files: TLSFiles, handshakeTimeout: TimeAmount = .seconds(60),
        _ body: (SecureServer) async throws -> Void
    ) async throws {
        let server = try await SecureServer(files, handshakeTimeout: handshakeTimeout)
        do { try await body(server) } catch {
            try await server.stop()
            throw error
        }
        try await server.stop()
    }

    private func expectLine(_ server: SecureServer, _ words: String...) async throws {
        try await Poll.until("a line with \(words) in:\n\(server.log.text)") {
            words.allSatisfy(server.log.text.contains)
        }
    }

    private func expectAnswer(
        _ words: String, of url: EndpointURL, with files: TLSFiles
    ) async throws {
        let answer = try await call(url, with: files)
        #expect(answer.contains(words), "\(answer)")
    }

    /// In TLS 1.3 the caller's handshake ends before its certificate is verified, so it may see
    /// either the alert or a closed connection. Only the server's log line is certain.
    private func expectRefusal(of url: EndpointURL, with files: TLSFiles) async throws {
        let answer = try await call(url, with: files)
        #expect(answer != "ok" && answer.hasPrefix("\(url): "), "\(answer)")
    }

    @Test func membersConnect() async throws {
        try await serving(files(member)) { server in
            try await expectAnswer("ok", of: server.url, with: files(member))
            let byName = EndpointURL(scheme: .https, host: "localhost", port: server.url.port)
            try await expectAnswer("ok", of: byName, with: files(member))
            #expect(server.log.text.isEmpty)
        }
    }

    @Test func refusesCallerOfAnotherAuthority() async throws {
        let other = try otherAuthority.issue("spy", names: "DNS:spy.example")
        try await serving(files(member)) { server in
            try await expectRefusal(of: server.url, with: files(other))
            try await expectLine(
                server, "W | tls: refused a TLS connection from 127.0.0.1: ", "subject CN=spy",
                "names spy.example", "issuer CN=two,O=kvd tests",
                "is not signed by a CA in --peer-trusted-ca-file \(authority.certificate)")
        }
    }

    @Test func refusesCallerWithoutCertificate() async throws {
        try await serving(files(member)) { server in
            try await expectRefusal(of: server.url, with: files(nil))
            try await expectLine(
                server, "it showed no certificate, which --peer-client-cert-auth asks for")
        }
        try await serving(files(member, auth: false)) { server in
            try await expectAnswer("ok", of: server.url, with: files(nil))
        }
    }

    @Test func refusesCallerWithExpiredCertificate() async throws {
        let old = try authority.issue("old", until: "20210203040506Z")
        try await serving(files(member)) { server in
            try await expectRefusal(of: server.url, with: files(old))
            try await expectLine(
                server, "subject CN=old", "has expired: it was valid until 2021-02-03T04:05:06Z")
        }
    }

    @Test func refusesCallerWithServerCertificate() async throws {
        let onlyServer = try authority.issue("web", usages: "serverAuth")
        try await serving(files(member)) { server in
            try await expectRefusal(of: server.url, with: files(onlyServer))
            try await expectLine(server, "subject CN=web", "extendedKeyUsage lacks clientAuth")
        }
    }

    @Test func refusesServerOfAnotherAuthority() async throws {
        try await serving(files(try otherAuthority.issue("spy"), auth: false)) { server in
            let answer = try await call(server.url, with: files(member))
            #expect(
                answer.contains("its certificate (subject CN=spy; names localhost, 127.0.0.1;")
                    && answer.contains("is not signed by a CA in --peer-trusted-ca-file"),
                "\(answer)")
            try await expectLine(server, "it refuses this member's certificate", "no CA that it")
        }
    }

    @Test func refusesServerWithOtherHostNames() async throws {
        let elsewhere = try authority.issue("m2", names: "IP:10.0.0.2,DNS:m2.example")
        try await serving(files(elsewhere, auth: false)) { server in
            let answer = try await call(server.url, with: files(member))
            #expect(
                answer.contains("subject CN=m2; names m2.example, 10.0.0.2;")
                    && answer.contains("is not for 127.0.0.1, the host of the URL")
                    && !answer.contains("is not signed"), "\(answer)")
            let byName = EndpointURL(scheme: .https, host: "localhost", port: server.url.port)
            try await expectAnswer("is not for localhost", of: byName, with: files(member))
        }
    }

    @Test func refusesServerWithExpiredCertificate() async throws {
        let old = try authority.issue("old", until: "20210203040506Z")
        try await serving(files(old, auth: false)) { server in
            let answer = try await call(server.url, with: files(member))
            #expect(
                answer.contains("has expired: it was valid until 2021-02-03T04:05:06Z"),
                "\(answer)")
        }
    }

    @Test func selfSignedMembersConnect() async throws {
        let own = SelfSignedCertificate(.peer, dataDirectory: "\(directory.path)/a")
        let other = SelfSignedCertificate(.peer, dataDirectory: "\(directory.path)/b")
        #expect(try own.prepare(hosts: ["10.0.0.1"]))
        #expect(try other.prepare(hosts: ["10.0.0.2"]))
        try await serving(own.files) { server in
            try await expectAnswer("ok", of: server.url, with: other.files)
            try await expectAnswer("is not signed", of: server.url, with: files(member))
        }
    }

    @Test func answersPlainHTTP() async throws {
        try await serving(files(member)) { server in
            let socket = try await PlainSocket.open(server.url)
            try await socket.send("GET /v2/keys HTTP/1.1\r\nHost: localhost:1234\r\n\r\n")
            try await Poll.until("the end of the answer") { socket.isClosed }
            #expect(socket.text.hasPrefix("HTTP/1.1 400 Bad Request\r\n"))
            #expect(
                socket.text.hasSuffix(
                    "\r\n\r\nclient sent plain HTTP to a TLS port; use https://localhost:1234\n"))
            try await expectLine(
                server, "refused plain HTTP from 127.0.0.1 on TLS port \(server.url.port)")
            // The server still accepts TLS.
            try await expectAnswer("ok", of: server.url, with: files(member))
        }
    }

    @Test func refusesInvalidBytes() async throws {
        try await serving(files(member)) { server in
            let socket = try await PlainSocket.open(server.url)
            try await socket.send("\u{1}\u{2}\u{3}\u{4}\u{5}\u{6}\u{7}")
            try await Poll.until("the end") { socket.isClosed }
            try await expectLine(server, "what it sent is neither TLS nor HTTP")
        }
    }

    @Test func reportsServerWithoutTLS() async throws {
        let listener = try await Listener.bind(
            EndpointURL("http://127.0.0.1:0"), on: MultiThreadedEventLoopGroup.singleton
        ) { channel in
            try channel.pipeline.syncOperations.addHandler(PlainAnswer())
        }.get()
        let url = EndpointURL(scheme: .https, host: "127.0.0.1", port: listener.url.port)
        let answer = try await call(url, with: files(member))
        #expect(answer.contains("it answers without TLS"), "\(answer)")
        try await listener.close().get()
    }

    @Test func closesSilentConnections() async throws {
        try await serving(files(member), handshakeTimeout: .milliseconds(50)) { server in
            let socket = try await PlainSocket.open(server.url)
            try await Poll.until("the end") { socket.isClosed }
            try await expectLine(server, "it did not finish the TLS handshake in time")
        }
    }

    @Test func doesNotLogPortProbes() async throws {
        try await serving(files(member)) { server in
            let socket = try await PlainSocket.open(server.url)
            try await socket.close()
            try await expectAnswer("ok", of: server.url, with: files(member))
            #expect(server.log.text.isEmpty)
        }
    }

    // MARK: - Reloading

    private func replace(_ old: TestAuthority.Issued, by new: TestAuthority.Issued) throws {
        for (target, source) in [(old.certificate, new.certificate), (old.key, new.key)] {
            let bytes = try Data(contentsOf: URL(filePath: source))
            try bytes.write(to: URL(filePath: target), options: .atomic)
        }
    }

    @Test func reloadsChangedFiles() async throws {
        let old = try authority.issue("a", names: "IP:10.0.0.2")
        try await serving(files(old)) { server in
            try await expectAnswer("names 10.0.0.2;", of: server.url, with: files(member))
            server.security.reloadIfChanged()
            #expect(!server.log.text.contains("reloaded"))
            try replace(old, by: member)
            server.security.reloadIfChanged()
            #expect(
                server.log.text.contains("N | tls: reloaded the certificate files: subject CN=m1"))
            try await expectAnswer("ok", of: server.url, with: files(member))
        }
    }

    /// A reload fails if a new file is not readable yet.
    @Test func reloadsAfterAChangeOfPermissions() async throws {
        let used = try authority.issue("a")
        try await serving(files(used)) { server in
            // A file's times advance only with the kernel's ticks.
            try await eventually("the reload", within: .seconds(20)) {
                chmod(used.key, 0o400)
                server.security.reloadIfChanged()
                return server.log.text.contains("reloaded")
            }
        }
    }

    @Test func aFailedReloadIsRepeated() async throws {
        let used = try authority.issue("a")
        try await serving(files(used)) { server in
            func failures() -> Int { server.log.text.ranges(of: "stay in use").count }
            truncate(used.key, 0)
            server.security.reloadIfChanged()
            let first = failures()
            server.security.reloadIfChanged(now: PortSecurity.unixSeconds() + 60)
            #expect(first > 0 && failures() == 2 * first)
        }
    }

    @Test func aReloadUndoesNoNewRule() throws {
        let security = try PortSecurity(
            files(member), logger: Logger(label: "tls") { _ in SwiftLogNoOpLogHandler() })
        for requires in (0..<20).map({ $0 % 2 == 0 }) {
            let reload = WorkerThread(named: "reload") { for _ in 0..<3 { security.reload() } }
            try security.load { $0.requiresClientCertificate = requires }
            reload.join()
            #expect(security.files.requiresClientCertificate == requires)
        }
    }

    @Test func aRuleOutlastsAFailedLoad() throws {
        let used = try authority.issue("a")
        let security = try PortSecurity(
            files(used), logger: Logger(label: "tls") { _ in SwiftLogNoOpLogHandler() })
        let wanted = !security.files.requiresClientCertificate
        try "rubbish".write(toFile: used.key, atomically: true, encoding: .utf8)
        #expect(throws: TLSErrors.self) {
            try security.load { $0.requiresClientCertificate = wanted }
        }
        try replace(used, by: authority.issue("b"))
        security.reloadIfChanged()
        #expect(security.files.requiresClientCertificate == wanted)
    }

    @Test func keepsOldFilesIfNewOnesAreFaulty() async throws {
        let used = try authority.issue("a")
        try await serving(files(used)) { server in
            try "rubbish".write(toFile: used.key, atomically: true, encoding: .utf8)
            for _ in 0..<3 { server.security.reloadIfChanged() }
            let lines = server.log.text.split(separator: "\n")
            #expect(lines.count == 1)
            #expect(
                lines.first?.contains("E | tls: --peer-key-file \(used.key): has no private key")
                    == true)
            try await expectAnswer("ok", of: server.url, with: files(member))
            // The certificate was replaced and its key not yet: the old pair stays in use.
            let other = try authority.issue("b")
            try replace(
                used, by: TestAuthority.Issued(certificate: other.certificate, key: used.key))
            server.security.reload()
            try await expectAnswer("ok", of: server.url, with: files(member))
            try replace(used, by: other)
            server.security.reloadIfChanged()
            #expect(server.log.text.contains("reloaded the certificate files: subject CN=b"))
        }
    }
}

/// Answers any input with plain HTTP.
private final class PlainAnswer: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let answer = ByteBuffer(string: "HTTP/1.1 400 Bad Request\r\n\r\n")
        context.writeAndFlush(wrapOutboundOut(answer), promise: nil)
    }
}
