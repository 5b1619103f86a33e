import Foundation
import ProcessSupport
import TestSupport
import Testing

/// A member that a configuration file starts, and its log.
@Suite struct ConfigurationFileTests {
    private let folder: TemporaryDirectory
    private let ports: [Int]

    init() throws { (folder, ports) = (try TemporaryDirectory(), try FreePorts.take(2)) }

    private func start(_ lines: String, _ flags: [String] = []) throws -> KvdProcess {
        try """
        name: db1
        data-dir: \(folder.path("data"))
        listen-client-urls: http://127.0.0.1:\(ports[0])
        listen-peer-urls: http://127.0.0.1:\(ports[1])
        initial-advertise-peer-urls: http://127.0.0.1:\(ports[1])
        \(lines)
        """.write(toFile: folder.path("etcd.yml"), atomically: true, encoding: .utf8)
        return try KvdProcess(
            arguments: ["--config-file", folder.path("etcd.yml")] + flags, clientPort: ports[0],
            logPath: folder.path("stderr"))
    }

    @Test func servesOnceItsLogFileSaysSo() throws {
        let path = folder.path("etcd.json")
        #expect(try start("log-outputs: [\(path)]", ["--check"]).wait() == 0)
        #expect(!FileManager.default.fileExists(atPath: path))
        let member = try start("log-outputs: [\(path)]")
        var log: String { (try? String(contentsOfFile: path, encoding: .utf8)) ?? "" }
        try waitUntil("the member is ready") { log.contains("ready to serve client requests") }
        let members = try HTTPConnection(port: ports[0]).request("GET", "/v2/members")
        #expect(members.text.contains("db1"))
        #expect(member.stop(SIGTERM) == -SIGTERM && member.log.isEmpty)
        for line in log.split(separator: "\n") {
            let fields = try JSONDecoder().decode([String: String].self, from: Data(line.utf8))
            #expect(Set(fields.keys).isSuperset(of: ["level", "ts", "caller", "msg"]))
        }
    }

    @Test func aLevelHidesLinesButNotAnUnusedKeyOrTheReasonForAnEnd() throws {
        let member = try start("log-level: error\nclient-cert-auth: true\nmax-txn-ops: 1")
        try member.waitReady()
        #expect(member.log.split(separator: "\n").count == 1)
        #expect(member.log.contains(#"unknown key "client-cert-auth""#))
        member.stop(SIGKILL)
        let refused = try start("log-level: fatal\nlog-outputs: [\(folder.path("no/etcd.log"))]")
        #expect(refused.wait() == 1 && refused.log.contains("Create its directory"))
    }
}
