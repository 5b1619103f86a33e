import Foundation
import ProcessSupport
import TestSupport
import Testing

/// A log on a volume of its own, with the calls of a network file system: `Tests/Shims/netfs.c`.
@Suite struct MountedDiskTests {
    @Test func aMemberStartsKeepsOthersOutAndRepairsItsLog() throws {
        let (cluster, files) = (try KvdCluster(size: 1), FileManager.default)
        let (volume, shim) = (cluster.folder.path("volume"), cluster.folder.path("netfs.so"))
        let source = ProcessSupport.packageFolder.appending(path: "Tests/Shims/netfs.c").path
        try Invocation(["clang", "-shared", "-fPIC", source, "-o", shim]).output()
        for directory in [volume, cluster.folder.path("m1.etcd")] {
            try files.createDirectory(
                atPath: "\(directory)/lost+found", withIntermediateDirectories: true)
        }
        try Data().write(to: URL(filePath: "\(volume)/.nfs00000000000a1b2c00000001"))
        let environment = ["LD_PRELOAD": shim, "SHIM_VOLUME": volume]
        try cluster.start(0, adding: ["--wal-dir", volume], environment: environment)
        try cluster.waitReady()
        #expect(try cluster.client(0).request("PUT", "/v2/keys/a", form: "value=1").status == 201)
        #expect(cluster.members[0]?.log.contains("lost+found") == false)

        let second = try KvdProcess(
            arguments: try #require(cluster.members[0]).arguments, clientPort: 0,
            logPath: cluster.folder.path("second.log"), environment: environment)
        try waitUntil("the second server meets the lock") { second.log.contains("is in use by") }
        second.stop(SIGKILL)

        #expect(
            try cluster.client(0).request("PUT", "/v2/keys/b", form: "value=spoilt").status == 201)
        #expect(try cluster.client(0).request("PUT", "/v2/keys/c", form: "value=1").status == 201)
        cluster.killNine(0)
        let name = "0000000000000000-0000000000000000.wal"
        let segment = try FileHandle(forUpdating: URL(filePath: "\(volume)/\(name)"))
        let value = try #require(
            try segment.read(upToCount: 1 << 20)?.range(of: Data("spoilt".utf8)))
        try segment.seek(toOffset: UInt64(value.lowerBound))
        try segment.write(contentsOf: Data("X".utf8))
        try segment.close()
        try cluster.start(
            0, adding: ["--wal-dir", volume, "--rejoin", "--force-new-cluster"],
            environment: environment)
        try cluster.waitReady()
        #expect(try cluster.client(0).request("GET", "/v2/keys/a").status == 200)
        #expect(
            try files.contentsOfDirectory(atPath: volume).contains {
                $0.hasPrefix("\(name).damaged-")
            })
    }
}
