import ClientSupport
import Foundation
import KVClient
import ProcessSupport
import TestSupport
import Testing

/// Mirrors whose target is the v3 API.
@Suite(.serialized) struct V3MirrorTests {
    private let (source, target): (KvdCluster, KvdCluster)
    private let (kvctl, there): (KvctlSession, KvctlSession)

    init() throws {
        (source, kvctl) = try KvctlSession.started()
        (target, there) = try KvctlSession.started(
            extra: KvctlSession.calm + ["--bcrypt-cost", "4"])
    }

    private func wait(for line: String, toPrint output: String) throws {
        try waitUntil(line) { try there.run("KVCTL_API=3 kvctl \(line)").output == output }
    }

    @Test func goesOnAfterAFrozenEndpointALargeValueAndAChangedRole() throws {
        // It takes connections, and never answers.
        let frozen = try Socket.listen()
        defer { close(frozen) }
        try there.expect(
            """
            export KVCTL_API=3; kvctl user add root:pw; kvctl user add m:pw; kvctl role add m
            kvctl role grant m --read '*' --write '*'; kvctl user grant m m; kvctl auth enable
            """, "")
        let to =
            "--to 127.0.0.1:\(Socket.port(of: frozen)),\(there.endpoints) "
            + "--other-user m:pw --timeout 2"
        try kvctl.expect(
            "head -c 1700000 /dev/zero | tr '\\0' x | kvctl set /big; kvctl set /a 1", "")
        let mirror = try kvctl.start("exec kvctl mirror \(to)", name: "mirror") {
            kvctl.read("mirror.err").contains("following")
        }
        defer { mirror.stop() }
        #expect(kvctl.read("mirror.err").contains("/big is not copied"))
        try there.expect("kvctl --api 3 -u root:pw role revoke m --write '*'", "")
        try kvctl.expect("kvctl set /\u{E9} 1; kvctl set /e\u{301} 2", "")
        try waitUntil("the refusal") { kvctl.read("mirror.err").contains("permission denied") }
        try there.expect("kvctl --api 3 -u root:pw role grant m --write '*'", "")
        try wait(for: "ls -u m:pw", toPrint: "/a\n/e\u{301}\n/\u{E9}\n")
    }

    @Test func copiesAndFollowsV3KeysWithTheirLeases() async throws {
        let mirror = "kvctl mirror --api 3 --to \(there.endpoints)"
        let client = try KVClient.patient(endpoints: [kvctl.endpoints]).v3
        for part in 0..<6 {
            try await client.transaction(then: (0..<100).map { .put("k\(part)-\($0)", "v") })
        }
        try there.expect("export KVCTL_API=3; kvctl set k0-0 old; kvctl set own 1", "")
        try kvctl.expect(
            "\(mirror) --once; \(mirror) --check", "+ own\n", status: 1, errors: "600 written")
        try kvctl.expect(
            "kvctl mirror --api 3 --from \(kvctl.endpoints)", "", status: 2, errors: "same cluster")

        let following = try kvctl.start("exec \(mirror) --prune", name: "mirror")
        defer { following.stop() }
        try waitUntil("the copy") { kvctl.read("mirror.err").contains("following") }
        let lease = try await client.grantLease(ttl: .seconds(900)).id
        try await client.delete(.prefix("k"))
        try await client.put("session", "1", lease: lease)
        try wait(for: "ls", toPrint: "session\n")
        #expect(
            try await KVClient.patient(endpoints: [there.endpoints]).v3.lease(
                lease, withKeys: true)?.keys
                == ["session"])
    }
}
