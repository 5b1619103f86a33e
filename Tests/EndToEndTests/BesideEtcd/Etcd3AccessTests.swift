import Foundation
import ProcessSupport
import TestSupport
import Testing

/// With the flags of an etcd 3, no caller gets in that etcd keeps out.
@Suite(.serialized, .timeLimit(.minutes(5 * Patience.factor))) struct Etcd3AccessTests {
    private let bench: StartBench
    private let authority: TestAuthority
    private let own: TestAuthority.Issued
    private let client: String
    private let peer: String
    private let proxy: String

    init() throws {
        bench = try StartBench()
        authority = try TestAuthority("one", in: bench.folder.path("one"))
        own = try authority.issue("m1")
        let urls = try FreePorts.take(3).map { "https://127.0.0.1:\($0)" }
        (client, peer, proxy) = (urls[0], urls[1], urls[2])
    }

    /// Starts a member or its proxy with a trusted CA for both ports, and no `--client-cert-auth`.
    private func start(
        _ flags: [String] = [], variables: [String: String] = [:], isProxy: Bool = false,
        login: [String] = []
    ) throws -> KvdProcess {
        let (name, url) = isProxy ? ("proxy", proxy) : ("data", client)
        let files = ["", "peer-"].flatMap { port in
            [
                "--\(port)cert-file", own.certificate, "--\(port)key-file", own.key,
                "--\(port)trusted-ca-file", authority.certificate,
            ]
        }
        var setup = try MemberSetup(in: bench.folder, dataDirectory: bench.folder.path(name))
        (setup.clientURL, setup.listenPeerURL, setup.peerURL) = (url, peer, peer)
        setup.logPath = bench.folder.path("\(name).log")
        let common = MemberSetup.fastTiming + ["--proxy", isProxy ? "on" : "off"]
        let process = try setup.start(adding: common + files + flags, environment: variables)
        try waitUntil("a write; its log:\n\(process.log)") {
            try #require(process.isRunning, "\(process.log)")
            return try status("\(url)/v2/keys/ready", own, ["-XPUT"] + login) / 100 == 2
        }
        return process
    }

    /// Runs `body`, and ends the process.
    private func running(_ process: KvdProcess, _ body: () throws -> Void) throws {
        try withExtendedLifetime(process, body)
    }

    /// Returns 0 if there is no answer.
    private func status(
        _ url: String, _ issued: TestAuthority.Issued?, _ more: [String] = []
    ) throws -> Int {
        let shown = issued.map { ["--cert", $0.certificate, "--key", $0.key] } ?? []
        let result = try Invocation(
            ["/usr/bin/curl", "-s", "-m", "20", "-o", "/dev/null", "-w", "%{http_code}", url]
                + ["--cacert", authority.certificate] + shown + more
        ).run(separatingErrors: true)
        return try #require(Int(result.output))
    }

    /// Compares the answers of the member's client port and peer port.
    private func expect(
        _ wanted: [Int], _ issued: TestAuthority.Issued?, _ more: [String] = [],
        at place: SourceLocation = #_sourceLocation
    ) throws {
        let seen = try [client, peer].map { try status("\($0)/version", issued, more) }
        #expect(seen == wanted, sourceLocation: place)
    }

    @Test func aTrustedCAAloneDemandsCertificatesOnlyWithASignOfEtcd3() throws {
        try running(try start()) { try expect([200, 200], nil) }
        try running(try start(variables: ["ETCD_ENABLE_V2": "true"])) {
            try expect([0, 0], nil)
            try expect([200, 200], own)
        }
    }

    @Test func aFlagForTheLogNeitherOpensNorLocksOut() throws {
        try running(try start()) { try expect([200, 200], nil) }
        try running(try start(["--logger", "zap"])) { try expect([200, 200], nil) }
        try FileManager.default.removeItem(atPath: bench.folder.path("data"))
        try running(try start(["--logger", "zap"])) { try expect([0, 0], nil) }
        try running(try start()) { try expect([0, 0], nil) }
        try running(try start(["--compatibility", "etcd2"])) { try expect([200, 200], nil) }
    }

    @Test func aDamagedRecordLetsNoCallerIn() throws {
        try running(try start(["--logger", "zap"])) {}
        let path = bench.folder.path("data/member/mode")
        try Data("api=v3 rul".utf8).write(to: URL(filePath: path))
        try running(try start()) { try expect([0, 0], nil) }
        // A link to itself makes `stat` fail.
        try FileManager.default.removeItem(atPath: path)
        try FileManager.default.createSymbolicLink(atPath: path, withDestinationPath: "mode")
        try running(try start()) { try expect([0, 0], nil) }
    }

    /// The unread record may say that the cluster was an etcd 3.
    @Test func aProxyTakesNoGuessForTheMode() throws {
        try running(try start()) {}
        let path = bench.folder.path("data/member/mode")
        try FileManager.default.removeItem(atPath: path)
        try FileManager.default.createSymbolicLink(atPath: path, withDestinationPath: "mode")
        try running(try start()) {
            try running(try start(isProxy: true)) {
                let seen = try status("\(proxy)/version", nil)
                #expect(seen == 0)
            }
        }
    }

    @Test func aProxyLearnsThatItsClusterWasAnEtcd3() throws {
        try bench.unpack("v3.4.23-v2")
        let member = try start(["--force-new-cluster"])
        let front = try start(isProxy: true)
        #expect(try status("\(proxy)/version", nil) == 0)
        for process in [member, front] {
            process.stop(SIGKILL)
        }
        // Without its record and without a member, it cannot know.
        try FileManager.default.removeItem(atPath: bench.folder.path("proxy"))
        let blind = try KvdProcess(
            arguments: front.arguments, clientPort: 0, logPath: bench.folder.path("blind.log"))
        try running(blind) {
            try waitUntil("its start") { try status("\(proxy)/v2/keys/", own) == 503 }
            #expect(try status("\(proxy)/v2/keys/", nil) == 0)
            try FileManager.default.removeItem(atPath: bench.folder.path("data"))
            try running(try start(["--logger", "zap"])) {
                try waitUntil("it opens") { try status("\(proxy)/v2/keys/", nil) == 200 }
            }
        }
    }

    @Test func aBackupOfV3DataKeepsCallersOut() throws {
        let backup = bench.folder.path("backup.ksnap")
        try running(try start(["--logger", "zap"])) {
            try #require(try status("\(client)/v3/kv/put", own, ["-d", #"{"key":"YQ=="}"#]) == 200)
            try Invocation([
                "/usr/bin/curl", "-sf", "--cacert", authority.certificate, "--cert",
                own.certificate, "--key", own.key, "-o", backup, "\(client)/v2/admin/backup",
            ]).output()
        }
        let data = bench.folder.path("data")
        try FileManager.default.removeItem(atPath: data)
        let words = ["--to", data, "--name", "m1", "--initial-cluster", "m1=\(peer)"]
        try Invocation(built: "kvd-dump", ["restore", backup] + words).output()
        // Only snap and wal are copied.
        try FileManager.default.removeItem(atPath: "\(data)/member/mode")
        try running(try start()) { try expect([0, 0], nil) }
    }

    @Test func theDataDirIsASignAtEveryStart() throws {
        try bench.unpack("v3.4.23-v2")
        for _ in 0..<2 {
            try running(try start()) { try expect([0, 0], nil) }
        }
    }

    @Test(arguments: ["--force-new-cluster", "--logger=zap"])
    func aMemberThatJoinsLearnsTheSignAndKeepsIt(flag: String) throws {
        if flag == "--force-new-cluster" { try bench.unpack("v3.4.23-v2") }
        let first = try start([flag])
        let urls = try FreePorts.take(2).map { "https://127.0.0.1:\($0)" }
        let listing = try Invocation([
            "/usr/bin/curl", "-s", "--cacert", authority.certificate, "--cert", own.certificate,
            "--key", own.key, "\(client)/v2/members",
        ]).output()
        let id = try #require(listing.firstMatch(of: /"id":"(\w+)"/)).1
        for (method, path, url) in [("PUT", "/\(id)", peer), ("POST", "", urls[1])] {
            let body = ["-H", "Content-Type: application/json", "-d", #"{"peerURLs":["\#(url)"]}"#]
            try #require(
                try status("\(client)/v2/members\(path)", own, ["-X", method] + body) < 300)
        }
        for _ in 0..<2 {
            let second = try KvdProcess(
                arguments: first.arguments.dropLast() + [
                    "--name", "m2", "--data-dir", bench.folder.path("second"),
                    "--listen-client-urls", urls[0], "--advertise-client-urls", urls[0],
                    "--listen-peer-urls", urls[1], "--initial-advertise-peer-urls", urls[1],
                    "--initial-cluster", "m1=\(peer),m2=\(urls[1])",
                    "--initial-cluster-state", "existing",
                ], clientPort: 0, logPath: bench.folder.path("second.log"))
            try waitUntil("its start; its log:\n\(second.log)") {
                try status("\(urls[0])/version", own) == 200
            }
            try running(second) {
                let seen = try urls.map { try status("\($0)/version", nil) }
                #expect(seen == [0, 0])
            }
            // The second start has only its own data dir to go by.
            first.kill(SIGKILL)
        }
    }

    @Test(arguments: ["", "/member", "/member/wal"], [false, true])
    func aRestoredMemberHasTheSignOfItsSource(folder: String, isEtcds: Bool) throws {
        if isEtcds {
            try bench.unpack("v3.4.23-v2")
        } else {
            try running(try start(["--logger", "zap"])) {}
        }
        let (data, old) = (bench.folder.path("data"), bench.folder.path("old"))
        try FileManager.default.moveItem(atPath: data, toPath: old)
        try Invocation([
            ProcessSupport.executable("kvd-dump").path, "restore", old + folder, "--to", data,
            "--name", "m1", "--initial-cluster", "m1=\(peer)",
        ]).output()
        try running(try start()) { try expect([0, 0], nil) }
    }

    @Test func aProxyFollowsEtcd3Too() throws {
        let member = try start()
        let front = try start(["--logger", "zap", "--tls-min-version", "TLS1.3"], isProxy: true)
        defer { withExtendedLifetime((member, front)) {} }
        let elsewhere = try authority.issue("elsewhere", names: "IP:127.0.0.9")
        #expect(try status("\(proxy)/version", nil) == 0)
        #expect(try status("\(proxy)/version", elsewhere) == 0)
        #expect(try status("\(proxy)/version", own, ["--tls-max", "1.2"]) == 0)
    }

    @Test func theCertificateOfAProxyIsNoUser() throws {
        let member = try start(["--enable-v2", "--client-cert-auth", "--bcrypt-cost", "4"])
        let root = try authority.issue("root")
        let front = try start(
            ["--peer-client-cert-file", root.certificate, "--peer-client-key-file", root.key],
            isProxy: true)
        defer { withExtendedLifetime((member, front)) {} }
        let user = #"{"name":"root","user":"root","role":"root","password":"r"}"#
        for (method, path) in [
            ("POST", "v3/auth/user/add"), ("POST", "v3/auth/user/grant"),
            ("POST", "v3/auth/enable"), ("PUT", "v2/auth/users/root"), ("PUT", "v2/auth/enable"),
            ("DELETE", "v2/auth/roles/guest"),
        ] {
            try #require(try status("\(client)/\(path)", root, ["-X", method, "-d", user]) < 300)
        }
        for (path, more) in [
            ("v3/kv/range", ["-d", #"{"key":"YQ=="}"#]), ("v2/keys/", []), ("v2/admin/backup", []),
        ] {
            #expect(try status("\(client)/\(path)", root, more) == 200, "\(path)")
            let hiding = ["-H", "Connection: via, x-forwarded-for"]
            #expect(try status("\(proxy)/\(path)", own, more + hiding) / 100 == 4, "\(path)")
            #expect(try status("\(proxy)/\(path)", own, more + ["-u", "root:r"]) == 200, "\(path)")
        }
    }

    @Test func aPeersCertificateMustBeForItsAddress() throws {
        let elsewhere = try authority.issue("elsewhere", names: "IP:127.0.0.9")
        try running(try start(["--enable-v2"])) {
            try expect([200, 0], elsewhere)
        }
        try running(try start(["--experimental-peer-skip-client-san-verification"])) {
            try expect([200, 200], elsewhere)
        }
    }

    @Test func versionsAndCipherSuitesHoldForBothPorts() throws {
        let old = ["--tls-max", "1.2", "--ciphers"]
        let suites = "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305,TLS_RSA_WITH_3DES_EDE_CBC_SHA"
        try running(
            try start(["--tls-max-version", "TLS1.2"], variables: ["ETCD_CIPHER_SUITES": suites])
        ) {
            try expect([200, 200], own, old + ["ECDHE-ECDSA-CHACHA20-POLY1305"])
            try expect([0, 0], own, old + ["ECDHE-ECDSA-AES128-GCM-SHA256"])
            try expect([0, 0], own, ["--tlsv1.3"])
        }
        try running(try start(["--tls-min-version", "TLS1.3"])) {
            try expect([0, 0], own, ["--tls-max", "1.2"])
        }
    }

    @Test func revokedAndUnnamedCertificatesAreRefusedAndWriteNothing() throws {
        let unnamed = try authority.issue("unnamed", names: "IP:127.0.0.1")
        let revoked = try authority.issue("revoked")
        let list = try authority.revoke([revoked])
        let member = try start([
            "--client-crl-file", list, "--peer-crl-file", list, "--client-cert-allowed-hostname",
            "localhost", "--peer-cert-allowed-cn", "m1,revoked",
        ])
        defer { withExtendedLifetime(member) {} }
        try expect([200, 200], own)
        for issued in [unnamed, revoked] {
            try expect([0, 0], issued)
            #expect(try status("\(client)/v2/keys/k", issued, ["-XPUT"]) == 0)
        }
        #expect(try status("\(client)/v2/keys/k?quorum=true", own) == 404)
    }

    @Test func aCertificateHasTheRightsOfItsUser() throws {
        let member = try start(["--enable-v2", "--client-cert-auth"])
        defer { withExtendedLifetime(member) {} }
        for (path, body) in [
            ("users/root", #"{"user":"root","password":"r"}"#),
            ("roles/app", #"{"role":"app","permissions":{"kv":{"write":["/app/*"]}}}"#),
            ("users/app", #"{"user":"app","password":"a","roles":["app"]}"#), ("enable", ""),
        ] {
            try waitUntil("\(path) is made") {
                try status("\(client)/v2/auth/\(path)", own, ["-XPUT", "-d", body]) / 100 == 2
            }
        }
        let app = try authority.issue("app")
        #expect(try status("\(client)/v2/keys/app/k", app, ["-XPUT"]) == 201)
        #expect(try status("\(client)/v2/keys/other", app, ["-XPUT"]) == 401)
        #expect(try status("\(client)/v2/keys/other", own, ["-XPUT"]) == 201)
        let root = try authority.issue("root")
        #expect(try status("\(client)/v2/auth/roles/guest", app, ["-XDELETE"]) == 401)
        #expect(try status("\(client)/v2/auth/roles/guest", root, ["-XDELETE"]) == 200)
        #expect(try status("\(client)/v2/keys/app/k", app, ["-XPUT"]) == 200)
        #expect(try status("\(client)/v2/keys/app/k", own, ["-XPUT"]) == 401)
        // A password comes first, also a wrong one.
        for user in ["app:a", "root:wrong"] {
            #expect(try status("\(client)/v2/keys/other", root, ["-XPUT", "-u", user]) == 401)
        }
        member.stop(SIGKILL)
        // etcd 2.3 has no such login.
        try running(try start(["--client-cert-auth"], login: ["-u", "root:r"])) {
            let code = try status("\(client)/v2/keys/other", root, ["-XPUT"])
            #expect(code == 401)
        }
    }
}
