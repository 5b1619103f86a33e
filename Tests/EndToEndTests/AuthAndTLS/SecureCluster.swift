import Foundation
import ProcessSupport
import TestSupport

/// Members that require TLS with client certificates on both ports.
final class SecureCluster {
    let authority: TestAuthority
    let client: TestAuthority.Issued
    private let cluster: KvdCluster
    private var certificates: [TestAuthority.Issued] = []

    @dynamicMemberLookup struct Member {
        let setup: MemberSetup
        let issued: TestAuthority.Issued
        let process: KvdProcess?

        var log: String { process?.log ?? "" }

        subscript<Value>(dynamicMember path: KeyPath<MemberSetup, Value>) -> Value {
            setup[keyPath: path]
        }
    }

    var members: [Member] {
        certificates.enumerated().map { n, issued in
            Member(setup: cluster.setups[n], issued: issued, process: cluster.members[n])
        }
    }

    var folder: TemporaryDirectory { cluster.folder }

    init(size: Int) throws {
        cluster = try KvdCluster(size: 0, scheme: "https", extra: MemberSetup.slowTiming)
        authority = try TestAuthority("one", in: cluster.folder.path("one"))
        client = try authority.issue("client", names: "", usages: "clientAuth")
        for _ in 0..<size { try add() }
    }

    /// Prepares another member, which is not started.
    func add() throws {
        try cluster.prepareMember()
        certificates.append(try authority.issue(cluster.setups[certificates.count].name))
    }

    func start(_ n: Int, isExisting: Bool = false, adding more: [String] = []) throws {
        let (issued, ca) = (members[n].issued, authority.certificate)
        let files = ["", "peer-"].flatMap { port in
            [
                "--\(port)cert-file", issued.certificate, "--\(port)key-file", issued.key,
                "--\(port)trusted-ca-file", ca, "--\(port)client-cert-auth",
            ]
        }
        try cluster.start(n, isExisting ? .existing(cluster.setups) : nil, adding: files + more)
    }

    func startAll() throws {
        for n in members.indices { try start(n) }
        for n in members.indices { try waitReady(n) }
    }

    func waitReady(_ n: Int) throws {
        try waitUntil("\(members[n].name) takes writes; its log:\n\(members[n].log)") {
            try put(n, "_ready", "1")
        }
    }

    func killNine(_ n: Int) { cluster.killNine(n) }

    func put(_ n: Int, _ key: String, _ value: String) throws -> Bool {
        try curl(n, "/v2/keys/\(key)", ["-XPUT", "-d", "value=\(value)"]).output
            .contains(#""action":"set""#)
    }

    func get(_ n: Int, _ key: String) throws -> String {
        try curl(n, "/v2/keys/\(key)").output
    }

    /// Sends a request with the client's certificate, another or none.
    func curl(
        _ n: Int, _ path: String, _ more: [String] = [], with issued: TestAuthority.Issued?
    ) throws -> Invocation.Outcome {
        let own = issued.map { ["--cert", $0.certificate, "--key", $0.key] } ?? []
        return try Invocation(
            ["/usr/bin/curl", "-sS", "--max-time", "20", "--cacert", authority.certificate] + own
                + more + [
                    members[n].clientURL + path
                ]
        ).run(separatingErrors: true)
    }

    func curl(_ n: Int, _ path: String, _ more: [String] = []) throws -> Invocation.Outcome {
        try curl(n, path, more, with: client)
    }

    /// The subject of the certificate that a port shows.
    func subject(port: Int) throws -> String {
        let shown = try Invocation([
            "/usr/bin/openssl", "s_client", "-connect", "127.0.0.1:\(port)", "-cert",
            client.certificate, "-key",
            client.key,
        ]).run(separatingErrors: true)
        let line = shown.output.split(separator: "\n").first { $0.hasPrefix("subject=") }
        return line.map(String.init) ?? shown.output
    }
}
