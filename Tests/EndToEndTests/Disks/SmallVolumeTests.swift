import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// kvd on a volume that is smaller than two full segments, and on one that becomes full.
@Suite(.long, .mountsTmpfs, .serialized) struct SmallVolumeTests {
    private func start(
        on disk: SmallDisk, _ folder: TemporaryDirectory, ports: [Int], flags: [String] = []
    ) throws -> KvdProcess {
        try MemberSetup(in: folder, dataDirectory: "\(disk.path)/m1.etcd", ports: ports)
            .start(adding: MemberSetup.fastTiming + flags)
    }

    /// Returns a form with 200 KB that do not compress.
    private func value() throws -> String {
        let random = try #require(FileHandle(forReadingAtPath: "/dev/urandom"))
        defer { try? random.close() }
        return "value=" + random.readData(ofLength: 150_000).base64EncodedString()
    }

    /// The volume becomes full. kvd is restarted on it, and then some space is freed.
    @Test(arguments: SmallDisk.Kind.mountable)
    func refusesWritesOnlyWhileTheVolumeIsFull(_ kind: SmallDisk.Kind) throws {
        let folder = try TemporaryDirectory()
        let disk = try #require(SmallDisk.mount(kind, in: folder, megabytes: 100))
        let ports = try FreePorts.take(2)
        var kvd = try start(on: disk, folder, ports: ports)
        try kvd.waitReady()
        let client = try HTTPConnection(port: ports[0])
        func health() throws -> Int { try client.request("GET", "/health").status }
        #expect(try health() == 200)
        try disk.fill()
        #expect(try health() == 200)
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

        kvd.stop(SIGKILL)
        try disk.fill()
        kvd = try start(on: disk, folder, ports: ports)
        try waitUntil("it serves: \(kvd.log)") {
            let reader = try? HTTPConnection(port: ports[0])
            return try reader?.request("GET", "/v2/keys/k/0").status == 200
        }
        disk.empty()
        try kvd.waitReady()
        #expect(try HTTPConnection(port: ports[0]).request("GET", "/health").status == 200)
    }

    /// No prepared block is the member's own. On btrfs the snapshot holds the reserve, too.
    @Test(.mountsDisks, arguments: [SmallDisk.Kind.xfs, .btrfs])
    func restartsOnAFullVolumeBesideACopy(_ kind: SmallDisk.Kind) throws {
        let folder = try TemporaryDirectory()
        let disk = try #require(SmallDisk.mount(kind, in: folder, megabytes: 150))
        let ports = try FreePorts.take(2)
        var kvd = try start(on: disk, folder, ports: ports)
        try kvd.waitReady()
        func request(_ method: String, _ key: String) -> HTTPResponse? {
            try? HTTPConnection(port: ports[0]).request(method, "/v2/keys/\(key)")
        }
        #expect(request("PUT", "kept")?.status == 201)
        kvd.stop(SIGKILL)
        try disk.shareBlocks(of: "\(disk.path)/m1.etcd")
        try disk.fill()
        kvd = try start(on: disk, folder, ports: ports)
        try waitUntil("a read: \(kvd.log)") { request("GET", "kept")?.status == 200 }
        #expect(request("PUT", "new")?.text.contains("no space left") == true)
        disk.empty()
        try waitUntil("a write: \(kvd.log)") { request("PUT", "new")?.status ?? 500 < 300 }
    }

    /// The log alone would fill the volume many times. Snapshots release its segments in time.
    @Test(arguments: SmallDisk.Kind.campaign)
    func writesMoreThanTheVolumeHolds(_ kind: SmallDisk.Kind) throws {
        let folder = try TemporaryDirectory()
        let disk = try #require(SmallDisk.mount(kind, in: folder, megabytes: 40))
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

    /// Overwrites one of 40 keys. With their history they take about 10 MB.
    private func churn(_ number: Int, _ client: HTTPConnection) throws -> HTTPResponse {
        try client.request("PUT", "/v2/keys/k\(number % 40)", form: value())
    }

    /// Five snapshots and their log do not fit, nor does the log that the flags allow for one.
    @Test(arguments: ["10", "1000000"], SmallDisk.Kind.campaign)
    func churnIsNeverRefused(snapshotCount: String, _ kind: SmallDisk.Kind) throws {
        let folder = try TemporaryDirectory()
        let disk = try #require(SmallDisk.mount(kind, in: folder, megabytes: 56))
        let ports = try FreePorts.take(2)
        let flags = ["--history-bytes", "1000000", "--snapshot-count", snapshotCount]
        let kvd = try start(on: disk, folder, ports: ports, flags: flags)
        try kvd.waitReady()
        let client = try HTTPConnection(port: ports[0])
        for number in 0..<400 {
            let put = try churn(number, client)
            try #require(put.status < 300, "write \(number): \(put.text) \(kvd.log)")
        }
    }

    @Test(arguments: SmallDisk.Kind.campaign)
    func aStartFreesAVolumeThatOldSnapshotsHaveFilled(_ kind: SmallDisk.Kind) throws {
        let folder = try TemporaryDirectory()
        let disk = try #require(SmallDisk.mount(kind, in: folder, megabytes: 56))
        let ports = try FreePorts.take(2)
        let flags = ["--history-bytes", "1000000", "--snapshot-count", "10"]
        var kvd = try start(
            on: disk, folder, ports: ports, flags: flags + ["--max-snapshots", "0"])
        try kvd.waitReady()
        var (client, written) = (try HTTPConnection(port: ports[0]), 0)
        try waitUntil("a full disk", within: .seconds(60)) {
            written += 1
            return try churn(written, client).status >= 500
        }
        kvd.stop(SIGKILL)
        try disk.fill()
        kvd = try start(on: disk, folder, ports: ports, flags: flags)
        try kvd.waitReady()
        client = try HTTPConnection(port: ports[0])
        try waitUntil("a write: \(kvd.log)") { try churn(0, client).status < 300 }
        #expect(try client.request("GET", "/v2/keys/k39").status == 200)
    }
}
