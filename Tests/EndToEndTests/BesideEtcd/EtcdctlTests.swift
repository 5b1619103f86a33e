import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// Runs all commands of Debian's etcdctl 3.4 with `ETCDCTL_API=2` against kvd.
///
/// The expected outputs were recorded from a real etcd 3.4 (`KVD_REWRITE=1` records them again). If
/// the machine has an etcd, they are compared with it, too.
@Suite(.long, .serialized, .enabled(if: ExternalPrograms.etcdctl != nil, "no etcdctl on PATH"))
struct EtcdctlTests {
    private static let folder = ProcessSupport.packageFolder.appending(path: "Fixtures/etcdctl")
    private static let isRecording = ProcessInfo.processInfo.environment["KVD_REWRITE"] != nil

    @Test(arguments: [("keys", 1), ("watches", 1), ("members", 3)])
    func kvdAnswersAsRecorded(_ name: String, _ size: Int) throws {
        // etcd's output about members has changed since 2.3, so these outputs are kvd's own.
        let isOwn = name == "members"
        let timing = MemberSetup.fastTiming + ["--election-timeout", "3000"]
        try play(
            name, try KvdCluster(size: size, extra: timing), records: isOwn && Self.isRecording)
    }

    @Test(
        .enabled(if: ExternalPrograms.etcd != nil, "no etcd on PATH"),
        arguments: ["keys", "watches"])
    func theRecordingsAreTrue(_ name: String) throws {
        let etcd = try #require(ExternalPrograms.etcd)
        let cluster = try KvdCluster(size: 1, extra: ["--enable-v2"], executable: etcd)
        try play(name, cluster, records: Self.isRecording)
    }

    private func play(_ name: String, _ cluster: KvdCluster, records: Bool = false) throws {
        let file = Self.folder.appending(path: "\(name).txt")
        let transcript = EtcdctlTranscript(try String(contentsOf: file, encoding: .utf8))
        try cluster.started()
        try GoldenWarmUp(port: cluster.clientPorts[0]).reach(index: 20)
        let etcdctl = try #require(ExternalPrograms.etcdctl)
        let session = try EtcdctlSession(cluster, etcdctl: etcdctl)
        var outputs: [String] = []
        for part in transcript.parts {
            let output = try session.perform(part, isRecording: records)
            outputs.append(output)
            if records { continue }
            #expect(output == part.output, "\(name): \(part.heading.last ?? "")")
        }
        if records {
            try transcript.text(with: outputs).write(to: file, atomically: true, encoding: .utf8)
        }
    }

    /// A backup of a kvd's data dir by etcdctl starts as a new cluster.
    @Test func backup() throws {
        let cluster = try KvdCluster(size: 1).started()
        _ = try cluster.client(0).request("PUT", "/v2/keys/kept", form: "value=1")
        // The log holds the last commit index once the member has stopped.
        let member = try #require(cluster.members[0])
        member.stop(SIGTERM)
        let restored = try KvdCluster(size: 1)
        let etcdctl = try #require(ExternalPrograms.etcdctl)
        let words = [
            etcdctl.path, "backup", "--data-dir", cluster.folder.path("m1.etcd"), "--backup-dir",
            restored.folder.path("m1.etcd"),
        ]
        try Invocation(words, environment: ["ETCDCTL_API": "2"]).output()
        try restored.start(0, adding: ["--force-new-cluster"])
        try restored.waitReady()
        let get = try restored.client(0).request("GET", "/v2/keys/kept")
        #expect(get.node["value"] as? String == "1")
    }
}
