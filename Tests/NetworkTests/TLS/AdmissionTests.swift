import Foundation
import ProcessSupport
import TestSupport
import Testing

@testable import TLS

/// The rules for certificates that a trusted CA has signed.
@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct AdmissionTests {
    private let directory: TemporaryDirectory
    private let authority: TestAuthority
    private let member: TestAuthority.Issued

    init() throws {
        directory = try TemporaryDirectory()
        authority = try TestAuthority("one", in: "\(directory.path)/one")
        member = try authority.issue("m1")
    }

    private func files(
        _ issued: TestAuthority.Issued, _ change: (inout TLSFiles) -> Void = { _ in }
    ) -> TLSFiles {
        var files = TLSFiles(
            port: .peer, certificate: issued.certificate, key: issued.key,
            trustedCAs: [authority.certificate], requiresClientCertificate: true)
        change(&files)
        return files
    }

    /// Calls a server once.
    ///
    /// - Parameter refusal: words of the server's log, or nil if it has to answer.
    private func expect(_ refusal: String?, from own: TLSFiles, to caller: TLSFiles) async throws {
        let server = try await SecureServer(own)
        let begun = ContinuousClock.now
        var answer = try await call(server.url, with: caller)
        if refusal == nil, answer != "ok", ContinuousClock.now - begun >= .seconds(4) {
            // A lookup that takes over four seconds serves only the next call.
            try await Poll.until("the admission:\n\(server.log.text)") {
                answer = try await call(server.url, with: caller)
                return answer == "ok"
            }
        }
        #expect((answer == "ok") == (refusal == nil), "\(answer)\n\(server.log.text)")
        if let refusal, answer != "ok" {
            try await Poll.until("\(refusal) in:\n\(server.log.text)") {
                server.log.text.contains(refusal)
            }
        }
        try await server.stop()
    }

    @Test func admitsOnlyAllowedCommonNames() async throws {
        let own = files(member) { $0.allowedCommonNames = ["m0", "m1"] }
        try await expect(nil, from: own, to: files(member))
        try await expect(
            "none of the common names of --peer-cert-allowed-cn", from: own,
            to: files(try authority.issue("m11")))
    }

    @Test func admitsOnlyAllowedHosts() async throws {
        let own = files(member) { $0.allowedHosts = ["db.test"] }
        try await expect(nil, from: own, to: files(try authority.issue("a", names: "DNS:db.test")))
        for refused in [member, try authority.issue("db.test", names: "")] {
            try await expect("--peer-cert-allowed-hostname", from: own, to: files(refused))
        }
    }

    @Test func callerRefusesAServerThatIsNotAllowed() async throws {
        let server = try await SecureServer(files(member))
        let list = try authority.revoke([member])
        let other = try authority.issue("m2")
        let revoking = try await call(server.url, with: files(other) { $0.revocationList = list })
        let naming = try await call(
            server.url, with: files(other) { $0.allowedCommonNames = ["m2"] })
        try await server.stop()
        #expect(revoking.contains("is revoked by --peer-crl-file"), "\(revoking)")
        #expect(naming.contains("--peer-cert-allowed-cn"), "\(naming)")
    }

    @Test func appliesARevocationWithoutARestart() async throws {
        let list = try authority.revoke([])
        let client = try authority.issue("client")
        let server = try await SecureServer(files(member) { $0.revocationList = list })
        #expect(try await call(server.url, with: files(client)) == "ok")
        _ = try authority.revoke([client])
        server.security.reloadIfChanged()
        #expect(try await call(server.url, with: files(client)) != "ok")
        #expect(try await call(server.url, with: files(member)) == "ok")
        try await server.stop()
    }

    @Test func refusesCertificatesOfARevokedIntermediate() async throws {
        let middle = try authority.issue("middle", names: "", usages: "", isAuthority: true)
        let below = try TestAuthority("below", in: "\(directory.path)/below")
        try Data(contentsOf: URL(filePath: middle.key))
            .write(to: URL(filePath: "\(below.folder)/ca.key"))
        let middlePEM = try Data(contentsOf: URL(filePath: middle.certificate))
        try middlePEM.write(to: URL(filePath: below.certificate))
        let leaf = try below.issue("leaf")
        let leafPEM = try Data(contentsOf: URL(filePath: leaf.certificate))
        try (leafPEM + middlePEM).write(to: URL(filePath: leaf.certificate))
        let list = try authority.revoke([])
        var own = files(member) { $0.revocationList = list }
        try await expect(nil, from: own, to: files(leaf))
        _ = try authority.revoke([middle])
        let refusal = "has an issuer (CN=middle) that is revoked"
        try await expect(refusal, from: own, to: files(leaf))
        // The caller does not show the intermediate.
        try leafPEM.write(to: URL(filePath: leaf.certificate))
        own.trustedCAs.append(middle.certificate)
        try await expect(refusal, from: own, to: files(leaf))
    }

    @Test func revocationListsAreReadWholeOrNotAtAll() throws {
        let empty = try String(contentsOfFile: try authority.revoke([]), encoding: .utf8)
        let path = try authority.revoke([member])
        let pem = try String(contentsOfFile: path, encoding: .utf8)
        try TestAuthority.openssl(
            ["crl", "-in", path, "-outform", "der", "-out", "crl.der"], in: authority.folder)
        let der = Array(try Data(contentsOf: URL(filePath: "\(authority.folder)/crl.der")))
        let facts = try #require(try Credentials(files(member)).own.first)
        let texts = [pem, empty + " " + pem, "\u{FEFF}" + pem.replacing("\n", with: "\r\n")]
        for bytes in texts.map({ Array($0.utf8) }) + [der] {
            #expect(RevocationList(bytes)?.contains(facts) == true)
        }
        #expect(RevocationList(Array(empty.utf8))?.contains(facts) == false)
        let broken = ["", "text", empty + pem.dropLast(60), empty + "# " + pem]
        for bytes in broken.map({ Array($0.utf8) }) + [Array(der.dropLast())] {
            #expect(RevocationList(bytes) == nil)
        }
    }

    @Test(arguments: [
        ("IP:127.0.0.1", true), ("", true), ("IP:127.0.0.9,DNS:localhost", true),
        ("IP:127.0.0.9", false), ("DNS:127.0.0.9", false),
    ])
    func aCertificateMustBeForTheCallersAddress(_ names: String, isAdmitted: Bool) async throws {
        let caller = files(try authority.issue("caller", names: names))
        try await expect(
            isAdmitted ? nil : "is not for 127.0.0.1, the address that it calls from",
            from: files(member) { $0.checksCallerAddress = true }, to: caller)
    }

    @Test func callsCanHaveACertificateOfTheirOwn() async throws {
        let serving = try authority.issue("serving", usages: "serverAuth")
        try await expect("lacks clientAuth", from: files(member), to: files(serving))
        let both = files(serving) {
            ($0.callingCertificate, $0.callingKey) = (member.certificate, member.key)
        }
        try await expect(nil, from: files(member), to: both)
    }
}
