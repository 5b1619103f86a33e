import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Backs up a running member with `etcdctl backup` and starts the copy as a new cluster.
@Suite(.serialized) struct BackupTests {
    private static let etcd23 = ProcessInfo.processInfo.environment["ETCD_23_BIN"]
        .map { URL(fileURLWithPath: $0) }

    @Test func aBackupStarts() throws { try startBackup(isFromEtcd: false, isToEtcd: false) }

    @Test(
        .enabled(if: etcd23 != nil, "no etcd 2.3.8 in ETCD_23_BIN"),
        arguments: [(true, false), (false, true), (true, true)])
    func aBackupStartsWithEtcd(_ isFromEtcd: Bool, _ isToEtcd: Bool) throws {
        try startBackup(isFromEtcd: isFromEtcd, isToEtcd: isToEtcd)
    }

    private func startBackup(isFromEtcd: Bool, isToEtcd: Bool) throws {
        let kvd = ProcessSupport.executable("kvd")
        let source = try KvdCluster(
            size: 1, executable: isFromEtcd ? try #require(Self.etcd23) : kvd)
        let target = try KvdCluster(
            size: 1, executable: isToEtcd ? try #require(Self.etcd23) : kvd)
        try source.started()
        _ = try source.client(0).request("PUT", "/v2/keys/kept", form: "value=1&ttl=900")
        // The next entry writes the commit index to the log.
        _ = try source.client(0).request("PUT", "/v2/keys/_next", form: "value=1")
        let text = try Invocation([
            "/bin/bash", "-c",
            "exec -a etcdctl \"$0\" backup --data-dir \"$1\" --backup-dir \"$2\"",
            ProcessSupport.executable("kvctl").path, source.folder.path("m1.etcd"),
            target.folder.path("m1.etcd"),
        ]).output()
        #expect(text.isEmpty, "\(text)")
        try target.start(0, adding: ["--force-new-cluster"])
        try target.waitReady()
        let node = try target.client(0).request("GET", "/v2/keys/kept").node
        #expect(node["value"] as? String == "1" && node["ttl"] as? Int ?? 0 > 800)
    }
}
