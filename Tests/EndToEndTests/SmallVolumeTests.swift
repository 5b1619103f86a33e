import BlockingHTTP
import Chaos
import Foundation
import ProcessSupport
import Testing

/// kvd on a volume that is smaller than two full segments, and on one that becomes full.
@Suite(.serialized) struct SmallVolumeTests {
    private func start(
        on disk: SmallDisk, _ folder: TemporaryFolder, ports: [Int]
    ) throws -> KvdProcess {
        let (client, peer) = ("http://127.0.0.1:\(ports[0])", "http://127.0.0.1:\(ports[1])")
        return try KvdProcess(
            arguments: [
                "--name", "m1", "--data-dir", "\(disk.path)/m1.etcd", "--listen-client-urls",
                client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
                "--initial-advertise-peer-urls", peer, "--initial-cluster", "m1=\(peer)",
                "--heartbeat-interval", "20", "--election-timeout", "200",
            ], clientPort: ports[0], logPath: folder.path("kvd.log"))
    }

    /// The volume becomes full. kvd is restarted on it, and then some space is freed.
    @Test func refusesWritesOnlyWhileTheVolumeIsFull() throws {
        let folder = try TemporaryFolder()
        guard let disk = SmallDisk.mount(in: folder, megabytes: 100) else { return }
        let ports = try FreePorts.take(2)
        var kvd = try start(on: disk, folder, ports: ports)
        try kvd.waitReady()
        let client = try HTTPConnection(port: ports[0])
        func health() throws -> Int { try client.request("GET", "/health").status }
        #expect(try health() == 200)
        try disk.fill()
        #expect(try health() == 200)
        // Random values, which do not compress.
        let letters = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".utf8)
        func value() -> String {
            let bytes = (0..<200_000).map { _ in letters[Int.random(in: 0..<64)] }
            return "value=" + String(decoding: bytes, as: UTF8.self)
        }
        var written = 0
        try waitUntil("a full disk") {
            let put = try client.request("PUT", "/v2/keys/k/\(written)", form: value())
            if put.status < 300 { written += 1 }
            return put.text.contains("no space left on this member's disk")
        }
        #expect(written > 20)
        #expect(try health() == 503)
        #expect(try client.request("GET", "/v2/status").text.contains("\"disk-full\""))
        #expect(try client.request("GET", "/v2/keys/k/0").status == 200)

        kvd.kill(SIGKILL)
        kvd.wait()
        kvd = try start(on: disk, folder, ports: ports)
        try waitUntil("it serves: \(kvd.log)") {
            let reader = try? HTTPConnection(port: ports[0])
            return try reader?.request("GET", "/v2/keys/k/0").status == 200
        }
        disk.empty()
        try kvd.waitReady()
        #expect(try HTTPConnection(port: ports[0]).request("GET", "/health").status == 200)
    }

    /// The log alone would fill the volume many times. Snapshots release its segments in time.
    @Test func writesMoreThanTheVolumeHolds() throws {
        let folder = try TemporaryFolder()
        guard let disk = SmallDisk.mount(in: folder, megabytes: 40) else { return }
        let ports = try FreePorts.take(2)
        let kvd = try start(on: disk, folder, ports: ports)
        try kvd.waitReady()
        let client = try HTTPConnection(port: ports[0])
        let value = "value=" + String(repeating: "v", count: 200_000)
        var written = 0
        try waitUntil("80 MB: \(kvd.log)", within: .seconds(120)) {
            let put = try client.request("PUT", "/v2/keys/k", form: value)
            if put.status < 300 { written += 1 }
            return written == 400
        }
    }
}
