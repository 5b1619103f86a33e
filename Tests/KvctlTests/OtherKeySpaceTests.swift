import Glibc
import KVClient
import ProcessSupport
import TestSupport
import Testing

@testable import KvctlCommands

/// A command that covers a directory says so if the other API has keys there.
@Suite struct OtherKeySpaceTests {
    private let cluster: KvdCluster
    private let kvctl: KvctlSession

    init() throws {
        (cluster, kvctl) = try KvctlSession.started(extra: KvctlSession.calm + ["--bcrypt-cost=4"])
        try kvctl.expect("kvctl set /app/two 2; kvctl set /app/three 3 --api 3", "")
    }

    @Test(arguments: [(2, 3), (3, 2)])
    func listingsAndCopiesNameTheOtherAPI(_ own: Int, _ other: Int) throws {
        for command in ["ls", "ls -l", "ls -r /app", "tree", "find t", "export", "rm -r /app"] {
            let result = try kvctl.run("KVCTL_API=\(own) kvctl \(command)")
            #expect(result.status == 0 && result.errors.contains("--api \(other)"), "\(command)")
        }
        #expect(try kvctl.run("KVCTL_API=\(other) kvctl export").errors == "")
    }

    @Test func aCheckOfAMirrorFailsIfItHasPassedOverV3() throws {
        let (target, there) = try KvctlSession.started()
        defer { withExtendedLifetime(target) {} }
        let mirror = "kvctl mirror --from \(kvctl.endpoints)"
        try there.expect("\(mirror) --once", "", errors: "v3 API has keys")
        try there.expect("\(mirror) --check", "", status: 1, errors: "not compared")
        try there.expect("\(mirror) --check --api 2", "", errors: "no difference")
        try there.expect("\(mirror) --once --api 3", "", errors: "v2 API has keys")
    }

    @Test func aSilentMemberMayHaveKeysAndLocalURLs() async throws {
        var configuration = KVClient.Configuration(endpoints: [kvctl.endpoints])
        configuration.answerTimeout = .milliseconds(200)
        try #require(cluster.members[0]).kill(SIGSTOP)
        // The signal stops the member's threads a moment later.
        try await Poll.until("silence") {
            await OtherKeySpace(like: configuration, usesV3: true)?.look(for: "") == .unknown
        }
        #expect(await OtherKeySpace(like: configuration, usesV3: false)?.look(for: "") == .unknown)
        let client = try await MirrorEnds.client(like: KVClient(configuration))
        #expect(!client.configuration.learnsMembers)
    }

    @Test func authAndSnapshotsOfV3NameTheV2Keys() throws {
        try kvctl.expect(
            "etcdctl snapshot save s >/dev/null", "", errors: "lacks the v2")
        try kvctl.expect(
            "export KVCTL_API=3; kvctl user add root:pw; kvctl auth enable", "", errors: "--api 2")
        try kvctl.expect("kvctl export >/dev/null", "", errors: "may have keys")
    }
}
