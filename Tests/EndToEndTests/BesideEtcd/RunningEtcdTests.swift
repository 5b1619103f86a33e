import Faults
import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// Starts kvd on the data dir of a running etcd 3.4. kvd must refuse it, or wait for etcd's end.
@Suite(.long, .serialized, .enabled(if: ExternalPrograms.etcd != nil, "no etcd on PATH"))
struct RunningEtcdTests {
    private func startEtcd() throws -> KvdCluster {
        let cluster = try KvdCluster(
            size: 1, extra: ["--enable-v2"], executable: try #require(ExternalPrograms.etcd)
        ).started()
        return cluster
    }

    /// - Parameter ports: client and peer port.
    private func startKvd(
        _ etcd: KvdCluster, ports: [Int], _ more: [String] = []
    ) throws -> KvdProcess {
        var setup = try MemberSetup(in: etcd.folder, ports: ports)
        setup.logPath = etcd.folder.path("kvd.log")
        return try setup.start(.dataDirectory, adding: MemberSetup.fastTiming + more)
    }

    /// Every file below `folder` with its bytes.
    private func files(in folder: String) throws -> [String: Data] {
        var files: [String: Data] = [:]
        let paths = try #require(FileManager.default.enumerator(atPath: folder))
        for case let path as String in paths {
            files[path] = FileManager.default.contents(atPath: "\(folder)/\(path)") ?? Data()
        }
        return files
    }

    @Test(
        arguments: [[], ["--force-new-cluster"], ["--rejoin"], ["--proxy", "on"]], [true, false])
    func itsDataDirIsLeftAlone(_ flags: [String], hasPortsOfItsOwn: Bool) throws {
        let etcd = try startEtcd()
        let member = try #require(etcd.members[0])
        let client = try etcd.client(0)
        for number in 0..<50 {
            let put = try client.request("PUT", "/v2/keys/k/\(number)", form: "value=\(number)")
            try #require(put.status == 201)
        }
        // Paused, so that etcd itself changes no file.
        member.kill(SIGSTOP)
        let dir = etcd.folder.path("m1.etcd")
        let before = try files(in: dir)
        let ports =
            hasPortsOfItsOwn ? try FreePorts.take(2) : [etcd.clientPorts[0], etcd.peerPorts[0]]
        let kvd = try startKvd(etcd, ports: ports, flags)
        #expect(kvd.wait() == 1)
        #expect(kvd.log.contains("is in use by process \(member.processID)."), "\(kvd.log)")
        #expect(try files(in: dir) == before)
        member.kill(SIGCONT)
        let answer = try client.request("GET", "/v2/keys/k")
        #expect((answer.node["nodes"] as? [Any])?.count == 50)
        let put = try client.request("PUT", "/v2/keys/k/after", form: "value=1")
        #expect(put.status == 201)
    }

    /// `kill etcd; kvd …` in a script keeps all writes that etcd acknowledged.
    @Test(arguments: 0..<5) func whatItWroteLastIsRead(round: Int) throws {
        let etcd = try startEtcd()
        let port = etcd.clientPorts[0]
        let writes = AcknowledgedWrites()
        let writers = writes.start(round: round, ports: Array(repeating: port, count: 4))
        try waitUntil("a load") { writes.count > 200 }
        let kvd = try startKvd(etcd, ports: [port, etcd.peerPorts[0]])
        try waitUntil("kvd waits: \(kvd.log)") { kvd.log.contains("Waiting up to") }
        let count = writes.count
        try waitUntil("more writes") { writes.count > count + 200 }
        etcd.killNine(0)
        writers.wait()
        try kvd.waitReady()
        let missing = try writes.missing(round: round, port: port)
        #expect(missing.isEmpty, "\(missing.count) of \(writes.count) lost: \(missing.prefix(3))")
    }
}
