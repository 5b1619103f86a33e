import ClientSupport
import Foundation
import KVClient
import ProcessSupport
import TestSupport
import Testing

@testable import KvctlCommands

/// Mirrors a store while clients write to it.
@Suite(.serialized, .enabled(if: ExternalPrograms.etcd != nil, "no etcd on PATH"))
struct MirrorTests {
    /// Runs concurrent writers that set keys, delete keys and set TTLs.
    private func load(_ port: Int, count: Int) {
        DispatchQueue.concurrentPerform(iterations: 4) { writer in
            guard let client = try? HTTPConnection(port: port) else { return }
            for number in 0..<count {
                let key = "/v2/keys/load/\(writer)/\(number % 97)"
                switch number % 10 {
                case 7: _ = try? client.request("DELETE", key)
                case 8: _ = try? client.request("PUT", key, form: "value=\(number)&ttl=1")
                case 9: _ = try? client.request("POST", "/v2/keys/queue", form: "value=\(number)")
                default: _ = try? client.request("PUT", key, form: "value=\(number)")
                }
            }
        }
    }

    private func differences(_ kvctl: KvctlSession, _ arguments: String) throws -> String {
        let result = try kvctl.run("kvctl mirror --check \(arguments)")
        return result.output + result.errors
    }

    @Test func mirrorsFromAnEtcdUnderLoad() throws {
        let source = try KvdCluster(
            size: 1, extra: ["--enable-v2"], executable: try #require(ExternalPrograms.etcd))
        let target = try KvdCluster(size: 1)
        for cluster in [source, target] {
            try cluster.started()
        }
        let kvctl = try KvctlSession(target)
        let from = "--from http://127.0.0.1:\(source.clientPorts[0])"
        load(source.clientPorts[0], count: 300)
        let mirror = try kvctl.start("exec kvctl mirror \(from)", name: "mirror")
        defer { mirror.stop() }
        load(source.clientPorts[0], count: 2000)
        try waitUntil("the mirror follows") { kvctl.read("mirror.err").contains("following") }
        var last = ""
        do {
            try waitUntil("no difference", within: .seconds(60)) {
                last = try differences(kvctl, from)
                return last == "no difference\n"
            }
        } catch { Issue.record("\(last)\n\(kvctl.read("mirror.err"))") }
        #expect(mirror.isRunning)
    }

    @Test func aRefreshedDirectoryStays() throws {
        let (source, target) = (try KvdCluster(size: 1), try KvdCluster(size: 1))
        for cluster in [source, target] {
            try cluster.started()
        }
        let kvctl = try KvctlSession(target)
        let mirror = try kvctl.start(
            "exec kvctl mirror --from http://127.0.0.1:\(source.clientPorts[0])", name: "mirror")
        defer { mirror.stop() }
        try waitUntil("the mirror follows") { kvctl.read("mirror.err").contains("following") }
        for form in ["dir=true&ttl=10", "dir=true&ttl=1000&refresh=true&prevExist=true"] {
            _ = try source.client(0).request("PUT", "/v2/keys/service", form: form)
        }
        try waitUntil("the new TTL", within: .seconds(30)) {
            let node = try target.client(0).request("GET", "/v2/keys/service").json["node"]
            return (node as? [String: Any])?["ttl"] as? Int ?? 0 > 10
        }
    }

    @Test func aLateRenewalLeavesAPermanentKeyAlone() {
        let (sessions, expiring) = (MirroredSessions(), MirroredNode(value: "v", ttl: 5))
        for key: ByteString in ["/a", "/b"] { sessions.record(key, expiring) }
        sessions.record("/a", MirroredNode(value: "v"))
        var batch = MirrorBatch()
        for key: ByteString in ["/a", "/b"] { batch.renew(key, expiring) }
        batch.dropRenewals(unless: sessions.contains)
        #expect(batch.changes == ["/b": .renew(expiring)])
    }

    @Test func mirrorsToAnEtcd3() throws {
        let source = try KvdCluster(size: 1)
        let target = try KvdCluster(
            size: 1, extra: [], executable: try #require(ExternalPrograms.etcd))
        try source.started()
        try target.startAll()
        try waitUntil("etcd 3") {
            (try? target.client(0).request("GET", "/health").text.contains("true")) == true
        }
        let kvctl = try KvctlSession(source)
        let to = "--to http://127.0.0.1:\(target.clientPorts[0])"
        load(source.clientPorts[0], count: 100)
        _ = try kvctl.run("kvctl set /session alive --ttl 4")
        let mirror = try kvctl.start("exec kvctl mirror \(to)", name: "mirror")
        defer { mirror.stop() }
        load(source.clientPorts[0], count: 500)
        var last = ""
        do {
            try waitUntil("no difference", within: .seconds(60)) {
                // Keep refreshing the key while waiting. Watches do not report refreshes.
                _ = try source.client(0).request(
                    "PUT", "/v2/keys/session", form: "ttl=4&refresh=true&prevExist=true")
                last = try differences(kvctl, to)
                return last.hasSuffix("no difference\n")
            }
        } catch { Issue.record("\(last)\n\(kvctl.read("mirror.err"))") }
        #expect(kvctl.read("mirror.err").hasPrefix("One-way"))
        _ = try source.client(0).request("DELETE", "/v2/keys/load?recursive=true")
        try waitUntil("the directory is gone") {
            try !differences(kvctl, to).contains("load")
        }
    }

    /// The target has the directory with its TTL, or has lost it.
    @Test(arguments: [false, true], ["/d/k", "/d/_h/k"])
    func aLateTTLIsCorrectedOnlyIfItEndedItsDirectory(isLost: Bool, key: String) async throws {
        let clusters = try (0..<2).map { _ in try KvdCluster(size: 1).started() }
        let ends = try clusters.map {
            try KVClient.patient(endpoints: ["http://127.0.0.1:\($0.clientPorts[0])"])
        }
        for end in ends.prefix(isLost ? 1 : 2) {
            try await end.createDirectory("/d", ttl: .seconds(900))
        }
        try await ends[0].set(key, to: "1")
        let (late, hidden) = (LateWrites(), MirrorScope("/d/_h"))
        let emptied = EmptiedScopes([hidden])
        let pass = try await TreePass(
            .following, source: ends[0], target: KeysTarget(ends[1]), scope: MirrorScope("/"),
            skipped: SkippedKeys(), emptied: emptied, late: late)
        #expect(try await pass.correct("/d", after: [.renewal]))
        #expect(emptied.take(hidden) == isLost)
        #expect(late.isEmpty != (isLost && key == "/d/k"))
        withExtendedLifetime(clusters) {}
    }

    @Test func aKeyThatExpiresOnTheTargetDuringACopyIsWritten() async throws {
        let clusters = try (0..<2).map { _ in try KvdCluster(size: 1).started() }
        let ends = try clusters.map {
            try KVClient.patient(endpoints: ["http://127.0.0.1:\($0.clientPorts[0])"]).v3
        }
        let lease = try await ends[0].grantLease(ttl: .seconds(900)).id
        try await ends[0].put("k", "v", lease: lease)
        for isRevoked in [false, true] {
            let pass = RevisionPass(
                source: ends[0], target: ends[1], prefix: "", skipped: SkippedKeys(),
                late: LateWrites())
            try await pass.merge { key, wanted, there in
                if isRevoked { try await ends[1].revokeLease(lease) }
                _ = try await pass.put(key, try #require(wanted), over: there)
            }
            _ = try await pass.finishCopy()
        }
        #expect(try await ends[1].value(of: "k") == "v")
        withExtendedLifetime(clusters) {}
    }
}
