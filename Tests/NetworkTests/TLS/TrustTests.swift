import Foundation
import ProcessSupport
import TestSupport
import Testing

@testable import TLS

/// Members and the client accept the same files as etcd, and refuse their nearest bad relatives.
@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct TrustTests {
    /// A script that makes the CA file `ca.pem`, and the certificate `m.pem` with `m.key`.
    struct Setup: Sendable, CustomTestStringConvertible {
        let testDescription: String
        let script: String
        /// Words of a member's refusal, or nil if the certificate is accepted.
        let refusal: String?

        init(_ name: String, _ script: String, refusal: String? = nil) {
            (testDescription, self.script, self.refusal) = (name, script, refusal)
        }
    }

    /// `make NAME ISSUER EXTENSIONS [DAYS]` signs a new key, or the one that is there. `good` is
    /// the certificate of the side that is not tested.
    private static let prelude = """
        ca=basicConstraints=critical,CA:TRUE; leaf=subjectAltName=IP:127.0.0.1
        key='-algorithm EC -pkeyopt ec_paramgen_curve:P-256'; digest=
        bare=subjectKeyIdentifier=hash
        make() {
            [ -f $1.key ] || openssl genpkey $key -out $1.key
            by="-CA $2.pem -CAkey $2.key"; [ $1 != $2 ] || by="-key $1.key"
            printf '%s\\n' $3 >extensions
            openssl req -new -key $1.key -subj /CN=${1%2} |
                openssl x509 -req $by $digest -days ${4:-9} -extfile extensions -out $1.pem
        }
        make good good "$ca $leaf"

        """
    private static let middle = "make root root $ca; make ca root $ca; "
    private static let unknown = "is not signed by a CA in --peer-trusted-ca-file"

    static let setups: [Setup] = [
        Setup("P-521", "key=${key%256}521; make ca ca $ca; make m ca $leaf"),
        Setup("Ed25519", "key='-algorithm Ed25519'; make ca ca $ca; make m ca $leaf"),
        Setup(
            "Ed25519 of another CA of that name",
            "key='-algorithm Ed25519'; make ca ca $ca; make ca2 ca2 $ca; make m ca2 $leaf",
            refusal: unknown),
        Setup("an intermediate alone", middle + "make m ca $leaf"),
        Setup("the whole chain", middle + "make m ca $leaf; cat ca.pem root.pem >>m.pem"),
        Setup(
            "a further intermediate", middle + "make b ca $ca; make m b $leaf; cat b.pem >>m.pem"),
        Setup(
            "a sibling of the intermediate",
            middle + "make ca2 root $ca; make m ca2 $leaf; cat ca2.pem root.pem >>m.pem",
            refusal: "a CA in --peer-trusted-ca-file"),
        Setup(
            "the root above the intermediate", middle + "make m root $leaf; cat root.pem >>m.pem",
            refusal: unknown),
        Setup(
            "an expired intermediate", middle + "make ca root $ca -1; make m ca $leaf",
            refusal: "(CN=ca): certificate has expired"),
        Setup("an expired leaf", middle + "make m ca $leaf -1", refusal: "has expired"),
        Setup(
            "a leaf for e-mail", middle + "make m ca \"$leaf extendedKeyUsage=emailProtection\"",
            refusal: "extendedKeyUsage lacks"),
        Setup(
            "an intermediate for e-mail",
            middle + "make ca root \"$ca extendedKeyUsage=emailProtection\"; make m ca $leaf",
            refusal: "certificate purpose"),
        Setup(
            "a chain beyond a path length",
            middle + "make a ca $ca,pathlen:0; make b a $ca; make m b $leaf; cat [ba].pem >>m.pem",
            refusal: "path length constraint exceeded"),
        Setup(
            "an intermediate with MD5",
            "key='-algorithm RSA -pkeyopt rsa_keygen_bits:1024'; " + middle
                + "digest=-md5 make b ca $ca; digest=; make m b $leaf; cat b.pem >>m.pem",
            refusal: unknown),
        Setup(
            "a renewed CA behind its expired certificate",
            "make ca ca $ca -1; mv ca.pem old; make ca ca $ca; make m ca $leaf; "
                + "cat ca.pem >>old; mv old ca.pem"),
        Setup(
            "a new CA of the same name",
            "make ca ca $ca; make ca2 ca2 $ca; make m ca2 $leaf; cat ca2.pem >>ca.pem"),
        Setup(
            "a self-signed leaf as the CA file",
            "make m m \"$leaf keyUsage=digitalSignature\"; cp m.pem ca.pem"),
        Setup(
            "another self-signed leaf",
            "make m2 m2 $leaf; make m m \"$leaf keyUsage=digitalSignature\"; cp m2.pem ca.pem",
            refusal: unknown),
        Setup(
            "a leaf that a trusted leaf has signed", "make ca good $leaf; make m ca $leaf",
            refusal: "invalid CA certificate"),
        Setup(
            "a leaf that a self-signed leaf has signed", "make ca ca $leaf; make m ca $leaf",
            refusal: "invalid CA certificate"),
        Setup("a root without basicConstraints", "make ca ca $bare; make m ca $leaf"),
        Setup(
            "such a root beside a leaf",
            "make ca ca $bare; make m ca $leaf; make a a $leaf; cat a.pem >>ca.pem"),
        Setup(
            "such a root that has expired", "make ca ca $bare -1; make m ca $leaf",
            refusal: "certificate has expired"),
        Setup(
            "a root with CA:FALSE", "make ca ca basicConstraints=CA:FALSE; make m ca $leaf",
            refusal: "invalid CA certificate"),
        Setup(
            "a leaf that a trusted leaf without names has signed",
            "make ca good $bare; make m ca $leaf; cat good.pem >>ca.pem",
            refusal: "invalid CA certificate"),
        Setup("a leaf beside a CA", middle + "make m ca $leaf; cat m.pem good.pem >ca.pem"),
        Setup(
            "files with byte order marks that were joined without a line end",
            middle + """
                make m ca $leaf
                join() { for f; do printf '\\357\\273\\277%s' "$(sed 's/$/\\r/' $f)"; done; }
                join good.pem ca.pem >t; mv t ca.pem; join m.key >t; mv t m.key
                """),
        Setup(
            "a CA that is commented out",
            "make ca ca $ca; make m ca $leaf; sed -i '1s/^/# /' ca.pem; cat good.pem >>ca.pem",
            refusal: unknown),
    ]

    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    private func run(_ script: String) throws {
        try Invocation(["/bin/bash", "-ec", Self.prelude + script], in: directory.path).output()
    }

    private func files(_ name: String, trusting: String, auth: Bool = false) -> TLSFiles {
        TLSFiles(
            port: .peer, certificate: "\(directory.path)/\(name).pem",
            key: "\(directory.path)/\(name).key", trustedCAs: ["\(directory.path)/\(trusting).pem"],
            requiresClientCertificate: auth)
    }

    @Test(arguments: setups) func bothSidesOfAConnectionAgree(_ setup: Setup) async throws {
        try run(setup.script)
        let (shows, trusts) = (files("m", trusting: "good"), files("good", trusting: "ca"))
        let server = try await SecureServer(shows)
        let answer = try await call(server.url, with: trusts)
        #expect(setup.refusal.map(answer.contains) ?? (answer == "ok"), "\(answer)")
        let clients = try await TestClient(trusts).get(server)
        #expect(
            clients.contains(setup.refusal == nil ? "ok" : "not signed by a trusted CA"),
            "\(clients)")
        try await server.stop()

        let demanding = try await SecureServer(files("good", trusting: "ca", auth: true))
        #expect(try await (call(demanding.url, with: shows) == "ok") == (setup.refusal == nil))
        #expect(try await (TestClient(shows).get(demanding) == "ok") == (setup.refusal == nil))
        if let refusal = setup.refusal {
            try await Poll.until("\(refusal) in the log") { demanding.log.text.contains(refusal) }
        }
        try await demanding.stop()
    }

    @Test(arguments: setups.prefix(2)) func newKindsOfKeysWorkInTLS12(_ setup: Setup) async throws {
        try run(setup.script)
        var own = files("m", trusting: "ca", auth: true)
        own.protocolPolicy = TLSProtocolPolicy(allowsTLS13: false)
        let server = try await SecureServer(own)
        #expect(try await call(server.url, with: own) == "ok")
        #expect(try await TestClient(own).get(server) == "ok")
        try await server.stop()
    }

    @Test(arguments: ["ca", "m"]) func theHostIsComparedBelowEveryAnchor(_ anchor: String)
        async throws
    {
        try run(Self.middle + "make m ca subjectAltName=DNS:etcd_1")
        let own = files("m", trusting: anchor)
        let server = try await SecureServer(own)
        #expect(try await call(server.url, with: own).contains("is not for 127.0.0.1"))
        #expect(
            try await call(server.url, named: "etcd_2", with: own).contains("is not for etcd_2"))
        #expect(try await call(server.url, named: "etcd_1.", with: own) == "ok")
        #expect(try await TestClient(own).get(server) != "ok")
        try await server.stop()
    }

    @Test func theClientComparesNamesWithUnderscores() async throws {
        try run("make ca ca $ca; make m ca subjectAltName=DNS:etcd_1")
        let server = try await SecureServer(files("m", trusting: "ca"))
        let (trusting, other) = (files("m", trusting: "ca"), files("m", trusting: "good"))
        #expect(try await TestClient.get(server, as: "etcd_1", trusting) == "ok")
        #expect(try await TestClient.get(server, as: "etcd_2", trusting).contains("another host"))
        #expect(try await TestClient.get(server, as: "etcd_1", other).contains("not signed"))
        try await server.stop()
    }

    @Test func aNewCANeedsNoRestart() async throws {
        try run("make ca ca $ca; make m ca $leaf")
        let own = files("m", trusting: "ca", auth: true)
        let (server, client) = (try await SecureServer(own), try TestClient(own))
        #expect(await client.get(server) == "ok")
        try run("for f in *.key *.pem; do mv $f old-$f; done; " + Self.middle + "make m ca $leaf")
        server.security.reloadIfChanged()
        #expect(try await call(server.url, with: files("old-m", trusting: "ca")) != "ok")
        // Another port needs a new connection.
        let second = try await SecureServer(own)
        #expect(await client.get(second) == "ok")
        #expect(try await call(server.url, with: own) == "ok")
        try await server.stop()
        try await second.stop()
    }

    @Test func theLastCommonNameCounts() throws {
        try run("openssl req -x509 -key good.key -subj /CN=root/CN=app -out good.pem")
        #expect(try Credentials(files("good", trusting: "good")).own.first?.commonName == "app")
    }
}
