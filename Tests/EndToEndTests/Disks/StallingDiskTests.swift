import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// A write is acknowledged only after its sync, however long that takes.
@Suite(.long, .timeLimit(.minutes(2 * Patience.factor))) struct StallingDiskTests {
    private let disk: StallingDisk
    private let cluster: KvdCluster

    init() throws {
        disk = try StallingDisk()
        // The syncs of these tests stay far below the election timeout.
        cluster = try KvdCluster(size: 1, extra: ["--election-timeout", "10000"])
        try cluster.start(0, environment: disk.environment)
        try cluster.waitReady()
    }

    @Test func aWriteWaitsForAStalledSync() throws {
        let (writer, reader) = (try cluster.client(0), try cluster.client(0))
        try disk.stall()
        try writer.send("PUT", "/v2/keys/a", form: "value=1")
        for _ in 0..<50 { try #require(try reader.request("GET", "/v2/keys/a").status == 404) }
        #expect(writer.isSilent(milliseconds: 0))
        disk.resume()
        #expect(try writer.response().status == 201)
    }

    @Test func aWriteTakesAsLongAsASlowSync() throws {
        let writer = try cluster.client(0)
        try disk.slowDown(milliseconds: 300)
        let begun = ContinuousClock.now
        #expect(try writer.request("PUT", "/v2/keys/a", form: "value=1").status == 201)
        #expect(ContinuousClock.now - begun >= .milliseconds(300))
    }
}
