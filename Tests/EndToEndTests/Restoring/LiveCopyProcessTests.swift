import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// The programs open a copy of a running member's dir whose `mark` was copied after its log.
@Suite(.long) struct LiveCopyProcessTests {
    private func shell(_ line: String) throws -> Invocation.Outcome {
        try Invocation(["/bin/sh", "-c", line]).run()
    }

    @Test func verifyRestoreAndForceOpenIt() throws {
        let (source, target) = (try KvdCluster(size: 1), try KvdCluster(size: 1))
        try source.started()
        let client = try source.client(0)
        _ = try client.request("PUT", "/v2/keys/before", form: "value=kept")
        let (from, copy) = (source.folder.path("m1.etcd/member"), target.folder.path("m1.etcd"))
        let dump = ProcessSupport.executable("kvd-dump").path
        try #require(
            shell("mkdir -p \(copy)/member && cp -r \(from)/wal \(copy)/member").status == 0)
        try waitUntil("a mark that is later than the copied log") {
            _ = try client.request("PUT", "/v2/keys/later", form: "value=1")
            return try shell(
                "cp -r \(from)/snap \(from)/vote \(from)/mark \(copy)/member; \(dump) stat \(copy)"
            ).output.contains("had applied")
        }

        let verified = try shell("\(dump) verify \(copy)")
        #expect(
            verified.status == 0 && verified.output.contains("INCOMPLETE"), "\(verified.output)")
        let new = target.folder.path("new")
        let restored = try shell(
            "\(dump) restore --from \(copy) --to \(new) --name a --initial-cluster "
                + "a=http://127.0.0.1:2380 && \(dump) store \(new) --path /1/before --values")
        #expect(restored.output.contains("had applied") && restored.output.contains("\"kept\""))

        try target.start(0)
        #expect(target.members[0]?.wait() == 1)
        try target.start(0, adding: ["--force-new-cluster"])
        try target.waitReady()
        let key = try target.client(0).request("GET", "/v2/keys/before")
        #expect(key.node["value"] as? String == "kept")
    }
}
