import CertificateRules
import Foundation
import NIOSSL
import Platform
import TestSupport
import Testing

@testable import KVClient

@Suite struct PEMFileTests {
    private let directory: TemporaryDirectory
    private let authority: TestAuthority
    private let issued: TestAuthority.Issued
    /// Two certificates and a key.
    private let texts: [String]

    init() throws {
        directory = try TemporaryDirectory()
        authority = try TestAuthority("one", in: "\(directory.path)/one")
        issued = try authority.issue("m1")
        texts = try [issued.certificate, authority.certificate, issued.key].map {
            try String(contentsOfFile: $0, encoding: .utf8)
        }
    }

    @Test func theWayOfSavingChangesNothing() throws {
        let certificates = try NIOSSLCertificate.fromPEMBytes(Array(texts.joined().utf8))
        let key = try NIOSSLPrivateKey(file: issued.key, format: .pem)
        var random = SplitMix64(seed: 1)
        func any(_ choices: String...) -> String { choices.randomElement(using: &random) ?? "" }
        for _ in 0..<200 {
            let text = texts.map { block in
                let end = any("\n", "\r\n", "\r", " \n", "\n\n", "\n\t  ", " ")
                return any("", "\u{FEFF}", "  ", "\nsubject=CN = Müller\n")
                    + block.dropLast().replacing("\n", with: end)
                    .replacing("PRIVATE", with: any("PRIVATE", "ECDSA PRIVATE", "RSA PRIVATE"))
                    + any("", "\n", "\r\n")
            }.joined()
            let wide = ("\u{FEFF}" + text).data(using: .utf16LittleEndian) ?? Data()
            let file = PEMFile(Bool.random(using: &random) ? Array(text.utf8) : Array(wide))
            #expect(try file.certificates() == certificates && file.privateKey() == key, "\(text)")
        }
    }

    @Test func aFileThatIsCutOffIsAnError() throws {
        let (first, second) = (Array(texts[0].utf8), Array(texts[1].utf8))
        let line = first.count { $0 == 10 } + 1
        for length in stride(from: 27, to: second.count - 1, by: 7) {
            for rest in [[], [10] + first] {
                #expect(throws: PEMError.malformed(.certificate, line: line)) {
                    try PEMFile(first + second.prefix(length) + rest).certificates()
                }
            }
        }
    }

    @Test func theClientNamesTheFileAndTheCause() throws {
        let other = try authority.issue("m2").key
        for (files, words) in [
            (TLSFiles(trustedAuthorities: "/nosuch"), "cannot read /nosuch: No such file"),
            (TLSFiles(trustedAuthorities: other), "\(other): has no certificate in PEM"),
            (TLSFiles(certificate: issued.certificate), "m1.pem: has no private key"),
            (TLSFiles(certificate: issued.certificate, key: other), "\(other): is not the key of"),
        ] {
            let error = #expect(throws: TransportError.self) { try LoadedCertificates(files) }
            #expect(error?.description.contains(words) == true, "\(words)")
        }
    }

    @Test func theClientsAnchorsEndWithTheirCertificates() throws {
        let leaf = try PEMFile(Array(texts[0].utf8)).certificates()
        let end = leaf[0].notValidAfter
        let (before, after) = (TrustAnchors(leaf, now: end - 1), TrustAnchors(leaf, now: end))
        #expect(before.changesAt == end && before.leaves(for: "localhost") == leaf)
        #expect(after.roots == .certificates([]) && after.leaves(for: "localhost").isEmpty)
    }
}
