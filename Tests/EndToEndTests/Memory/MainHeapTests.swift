import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// On eight processors or more, malloc has several heaps.
@Suite(.measuresMemory) struct MainHeapTests {
    private static let (keyCount, valueBytes) = (800, 80_000)

    private func writeAll(to cluster: KvdCluster) throws {
        let client = try cluster.client(0)
        let form = "value=" + String(repeating: "v", count: Self.valueBytes)
        for key in 0..<Self.keyCount {
            let put = try client.request("PUT", "/v2/keys/\(key)", form: form)
            try #require(put.status < 300, "\(put.text)")
        }
    }

    @Test func writesUseTheMemoryOfTheValuesThatAStartHasLoaded() throws {
        let cluster = try KvdCluster(size: 1).started()
        try writeAll(to: cluster)
        cluster.killNine(0)
        // Neither history nor a snapshot keeps the replaced values.
        try cluster.start(
            0, adding: ["--history-bytes=1000000", "--snapshot-bytes=\(1 << 32)"],
            environment: ["MALLOC_ARENA_MAX": "4"])
        try cluster.waitReady()
        let id = try #require(cluster.members[0]).processID
        let loaded = try Footprint(of: id).peakResidentBytes
        try writeAll(to: cluster)
        let growth = try Footprint(of: id).peakResidentBytes - loaded
        #expect(growth < Self.keyCount * Self.valueBytes / 2)
    }

    @Test func anotherThreadMapsThePagesOfAGrowingStore() throws {
        let cluster = try KvdCluster(size: 1, extra: ["--client-threads=2"]).started()
        let tasks = "/proc/\(try #require(cluster.members[0]).processID)/task"
        /// Returns nil if there is no such thread.
        func faultCount() throws -> Int? {
            let stats = try FileManager.default.contentsOfDirectory(atPath: tasks).compactMap {
                try? String(contentsOfFile: "\(tasks)/\($0)/stat", encoding: .utf8)
            }
            return stats.first { $0.contains("(kvd-pages)") }
                .flatMap { Int($0.split(separator: " ")[9]) }
        }
        #expect(try faultCount() == nil)
        try writeAll(to: cluster)
        // It begins after half of the values, and may lose some pages to the engine.
        #expect(try faultCount() ?? 0 > Self.keyCount * Self.valueBytes / 4096 / 8)
    }
}
