import Glibc
import ProcessSupport
import TestSupport
import Testing
import V3Model

/// Requests of healthy clients that begin together, and fit into the memory, are all served.
extension LimitedMemberTests {
    @Test func oneConnectionGetsManyRangesAtOnce() throws {
        let limited = try LimitedCluster(size: 1, limitMiB: 64)
        let keys = try limited.keys()
        try keys.put("k", [UInt8](repeating: 1, count: 120_000))
        let request = RangeRequest(key: Array("k".utf8))
        let slow = try GRPCClient(port: limited.cluster.clientPorts[0], windowBytes: 4096)
        let calls = try (0..<300).map { _ in try slow.start("/etcdserverpb.KV/Range", request) }
        for call in calls { #expect(try call.receiveBytes()?.count ?? 0 > 120_000) }
        try limited.requireWithinLimit()
    }

    @Test func clientThreadsDoNotDivideTheRoomForUploads() throws {
        let limited = try LimitedCluster(size: 1, limitMiB: 1024, ["--client-threads", "8"])
        let keys = try limited.keys()
        let put = PutRequest(key: [1], value: [UInt8](repeating: 1, count: 900_000))
        let bytes = GRPCStream.frame(put.encoded())
        let calls = try (0..<20).map { _ in try keys.grpc.open("/etcdserverpb.KV/Put") }
        for call in calls { try call.send(framed: bytes.dropLast()) }
        for call in calls {
            try call.send(framed: bytes.suffix(1), isLast: true)
            #expect(try call.receiveBytes() != nil)
        }
    }

    /// One confirmation of the leader releases all of them.
    @Test func manyListingsOfV2AreServed() throws {
        let limited = try LimitedCluster(size: 2, limitMiB: 64)
        let leader = try limited.leader()
        let (client, form) = (
            try limited.cluster.client(leader), "value=" + String(repeating: "v", count: 1000)
        )
        for key in 0..<80 { _ = try client.request("PUT", "/v2/keys/d/\(key)", form: form) }
        limited.cluster.members[1 - leader]?.kill(SIGSTOP)
        let readers = try (0..<300).map { _ in
            let reader = try limited.cluster.client(leader)
            try reader.send("GET", "/v2/keys/d?quorum=true")
            return reader
        }
        _ = try limited.cluster.client(leader).request("GET", "/version")
        limited.cluster.members[1 - leader]?.kill(SIGCONT)
        #expect(try readers.count { try $0.head().status == 200 } == 300)
        try limited.requireWithinLimit()
    }
}
