import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// Backups of running members, restores into new clusters, and a full disk.
@Suite(.long, .serialized) struct BackupTests {
    private func dump(_ arguments: [String]) throws -> (code: Int32, output: String) {
        let outcome = try Invocation(built: "kvd-dump", arguments).run()
        return (outcome.status, outcome.output)
    }

    private func put(_ port: Int, _ key: String, _ value: String) throws -> HTTPResponse {
        try HTTPConnection(port: port).request("PUT", "/v2/keys/\(key)", form: "value=\(value)")
    }

    /// Takes a backup over HTTP under load, verifies it, and restores it into a cluster of three.
    @Test func aBackupMakesANewCluster() throws {
        let old = try KvdCluster(size: 1)
        try old.start(0)
        try old.waitReady()
        for number in 0..<200 { _ = try put(old.clientPorts[0], "k\(number)", "v\(number)") }
        let backup = try old.client(0).request("GET", "/v2/admin/backup")
        #expect(backup.status == 200)
        #expect(backup["x-kvd-content-hash"]?.count == 16)
        let file = old.folder.path("backup.ksnap")
        try Data(backup.body).write(to: URL(filePath: file))
        let verified = try dump(["verify", file])
        #expect(verified.code == 0 && verified.output.contains("ok"), "\(verified.output)")
        // The same from the running member's files.
        let offline = old.folder.path("offline.ksnap")
        let made = try dump(["backup", "--data-dir", old.folder.path("m1.etcd"), "--to", offline])
        #expect(made.code == 0, "\(made.output)")
        let hash = backup["x-kvd-content-hash"] ?? "?"
        #expect(made.output.contains(hash.drop { $0 == "0" }), "\(made.output)")

        let new = try KvdCluster(size: 3, namePrefix: "n")
        let names = new.peerPorts.indices
            .map { "n\($0 + 1)=http://127.0.0.1:\(new.peerPorts[$0])" }.joined(separator: ",")
        for member in 0..<3 {
            let restored = try dump([
                "restore", "--from", file, "--to", new.folder.path("m\(member + 1).etcd"),
                "--name", "n\(member + 1)", "--initial-cluster", names,
            ])
            try #require(restored.code == 0, "\(restored.output)")
        }
        try new.started()
        let members = try new.client(0).request("GET", "/v2/members").json
        #expect((members["members"] as? [Any])?.count == 3)
        for number in 0..<200 {
            let answer = try new.client(number % 3).request("GET", "/v2/keys/k\(number)")
            #expect(answer.node["value"] as? String == "v\(number)")
        }
        _ = try put(new.clientPorts[1], "after", "x")
        new.killNine(2)
        try new.start(2)
        try new.members[2]?.waitReady()
        #expect(try new.client(2).request("GET", "/v2/keys/after").node["value"] as? String == "x")
    }

    /// Restores the store as of just before a deletion.
    @Test func aMomentBeforeAMistake() throws {
        let old = try KvdCluster(size: 1)
        try old.start(0)
        try old.waitReady()
        for number in 0..<30 { _ = try put(old.clientPorts[0], "dir/k\(number)", "good") }
        let before = try old.client(0).request("GET", "/v2/keys/dir")
        let index = try #require(before["x-raft-index"])
        _ = try old.client(0).request("DELETE", "/v2/keys/dir?recursive=true")
        old.members[0]?.stop(SIGTERM)
        let new = try KvdCluster(size: 1)
        let restored = try dump([
            "restore", "--from", old.folder.path("m1.etcd"), "--at-index", index, "--to",
            new.folder.path("m1.etcd"), "--name", "m1", "--initial-cluster",
            "m1=http://127.0.0.1:\(new.peerPorts[0])",
        ])
        try #require(restored.code == 0, "\(restored.output)")
        try new.start(0)
        try new.waitReady()
        let keys = try new.client(0).request("GET", "/v2/keys/dir").node["nodes"] as? [Any]
        #expect(keys?.count == 30)
    }

    @Test(.mountsTmpfs) func aFullDiskIsWaitedOut() throws {
        let folder = try TemporaryDirectory()
        try #require(
            run("/bin/mount", ["-t", "tmpfs", "-o", "size=190m", "tmpfs", folder.path("")]))
        defer { _ = run("/bin/umount", ["-l", folder.path("")]) }
        let filler = folder.path("filler")
        try Data(count: 15_000_000).write(to: URL(filePath: filler))
        let kvd = try MemberSetup(in: folder).start(adding: [
            "--snapshot-count", "1000000", "--snapshot-bytes", "1000000000",
            // Otherwise an early snapshot would keep the disk from filling.
            "--max-snapshots", "0",
        ])
        try kvd.waitReady()
        let connection = try HTTPConnection(port: kvd.clientPort)
        let value = String(repeating: "x", count: 500_000)
        var refused: HTTPResponse?
        for number in 0..<400 where refused == nil {
            let answer = try connection.request(
                "PUT", "/v2/keys/big\(number % 5)", form: "value=\(value)")
            if answer.status == 500 { refused = answer }
        }
        #expect(refused?.text.contains("no space left on this member's disk") == true)
        #expect(try connection.request("GET", "/v2/keys/big0").status == 200, "reads go on")
        try FileManager.default.removeItem(atPath: filler)
        try waitUntil("writes are taken again", within: .seconds(30)) {
            try connection.request("PUT", "/v2/keys/after", form: "value=1").status == 201
        }
        try kvd.waitForLog("the disk has space again")
    }

    private func run(_ program: String, _ arguments: [String]) -> Bool {
        Invocation([program] + arguments).succeeds()
    }
}
