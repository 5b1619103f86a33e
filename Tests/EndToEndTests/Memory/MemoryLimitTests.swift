import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

@Suite(.measuresMemory) struct MemoryLimitTests {
    @Test func refusesGrowthUntilKeysAreDeleted() throws {
        let cluster = try KvdCluster(size: 1, extra: ["--max-memory-bytes", "\(64 << 20)"])
            .started()
        var client = try cluster.client(0)
        let value = "value=" + String(repeating: "v", count: 100_000)
        var written = 0
        // The state can end once more, when the buffers of a snapshot are freed.
        try waitUntil("a refusal, which all reports show") {
            var put = try client.request("PUT", "/v2/keys/k/\(written)", form: value)
            while put.status == 201, written < 670 {
                written += 1
                put = try client.request("PUT", "/v2/keys/k/\(written)", form: value)
            }
            return try put.text.contains("is at its memory limit")
                && client.request("GET", "/health").status == 503
                && client.request("GET", "/v2/status").text.contains("\"memory-full\"")
                && client.request("GET", "/metrics").text.contains("\nkvd_memory_full 1\n")
        }
        #expect((200..<670).contains(written))
        #expect(try client.request("GET", "/health?exclude=NOSPACE").status == 200)
        #expect(cluster.members[0]?.log.contains("the memory limit is reached") == true)

        cluster.killNine(0)
        try cluster.startAll()
        try waitUntil("reads") {
            client = (try? cluster.client(0)) ?? client
            return (try? client.request("GET", "/v2/keys/k/\(written - 1)"))?.status == 200
        }
        #expect(try client.request("DELETE", "/v2/keys/k?recursive=true").status == 200)
        try waitUntil("a write") {
            try client.request("PUT", "/v2/keys/again", form: value).status == 201
        }
        // A member that has restarted just below the level can still reach it for a moment.
        try waitUntil("good health") { try client.request("GET", "/health").status == 200 }
    }
}
