import Foundation
import Platform
import ProcessSupport
import TestSupport
import Testing
import V3Model

extension LimitedMemberTests {
    /// Returns the bytes in the send queues of all sockets on this port.
    private func sendQueueBytes(port: Int) throws -> Int {
        try #require(KernelFile.read("/proc/net/tcp")).split(separator: "\n").reduce(0) {
            let fields = $1.split(separator: " ")
            guard Int(fields[1].suffix(4), radix: 16) == port else { return $0 }
            return $0 + (Int(fields[4].prefix(8), radix: 16) ?? 0)
        }
    }

    /// Short queues suffice for the fewer watchers, so none of them is closed.
    @Test(arguments: [40, 400])
    func stalledWatchersDoNotFillTheKernel(count: Int) throws {
        let limited = try LimitedCluster(size: 1, limitMiB: 64)
        let cluster = limited.cluster
        let watchers = try (0...count).map { _ in
            let watcher = try cluster.client(0)
            try watcher.send("GET", "/v2/keys/k?wait=true&stream=true")
            _ = try watcher.head()
            return watcher
        }
        let writer = try cluster.client(0)
        let form = "value=" + String(repeating: "v", count: 20_000)
        for _ in 0..<50 {
            try #require(try writer.request("PUT", "/v2/keys/k", form: form).status < 300)
            try #require(try watchers[0].chunk() != nil)
        }
        try waitUntil("short queues") {
            try sendQueueBytes(port: cluster.clientPorts[0]) <= limited.limitBytes / 4
        }
        if count < 100 { #expect(cluster.members[0]?.log.contains("closed conn") == false) }
        try limited.requireWithinLimit()
        withExtendedLifetime(watchers) {}
    }

    /// Each stream encodes the past for itself.
    @Test func stalledStreamsOfALargePastEventStayWithinTheLimit() throws {
        let limited = try LimitedCluster(size: 1, limitMiB: 64)
        let form = "value=" + String(repeating: "v", count: 900_000)
        let writer = try limited.cluster.client(0)
        _ = try writer.request("PUT", "/v2/keys/k", form: form)
        let index = try #require(
            writer.request("PUT", "/v2/keys/k", form: form).text.firstMatch(
                of: /"modifiedIndex":(\d+)/)
        ).1
        let watchers = try (0..<250).map { _ in
            let watcher = try limited.cluster.client(0)
            try watcher.send("GET", "/v2/keys/k?wait=true&stream=true&waitIndex=\(index)")
            _ = try? watcher.head()
            return watcher
        }
        try limited.requireWithinLimit()
        withExtendedLifetime(watchers) {}
    }

    /// One confirmation of the leader releases all reads, and a listing begins at once.
    @Test(arguments: ["d/k?quorum=true", "d?quorum=true"])
    func largeReadsThatBeginTogetherStayWithinTheLimit(target: String) throws {
        let limited = try LimitedCluster(size: 2, limitMiB: 64)
        let (leader, form) = (
            try limited.leader(), "value=" + String(repeating: "v", count: 900_000)
        )
        for key in ["k", "l"] {
            let put = try limited.cluster.client(leader).request(
                "PUT", "/v2/keys/d/\(key)", form: form)
            try #require(put.status == 201)
        }
        limited.cluster.members[1 - leader]?.kill(SIGSTOP)
        let readers = try (0..<150).map { _ in
            let reader = try limited.cluster.client(leader)
            try reader.send("GET", "/v2/keys/\(target)")
            return reader
        }
        _ = try limited.cluster.client(leader).request("GET", "/version")
        limited.cluster.members[1 - leader]?.kill(SIGCONT)
        let statuses = readers.map { try? $0.head().status }
        #expect(statuses.contains(200))
        try limited.requireWithinLimit()
    }

    /// Each answer has the old value, and JSON takes six bytes for each of its characters.
    @Test func pipelinedDeletionsStayWithinTheLimit() throws {
        let limited = try LimitedCluster(size: 2, limitMiB: 64)
        let leader = try limited.leader()
        let client = try limited.cluster.client(leader)
        let form = "noValueOnSuccess=true&value=" + String(repeating: "%01", count: 150_000)
        for key in 0..<100 {
            try #require(try client.request("PUT", "/v2/keys/\(key)", form: form).status == 201)
        }
        limited.cluster.members[1 - leader]?.kill(SIGSTOP)
        for key in 0..<100 { try client.send("DELETE", "/v2/keys/\(key)") }
        let other = try limited.cluster.client(leader)
        _ = try other.request("GET", "/version")
        limited.cluster.members[1 - leader]?.kill(SIGCONT)
        try waitUntil("the deletions") { try other.request("HEAD", "/v2/keys/99").status == 404 }
        try limited.requireWithinLimit()
    }

    @Test func theListOfV2sUsersStaysWithinTheLimit() throws {
        let limited = try LimitedCluster(size: 1, limitMiB: 64, ["--bcrypt-cost", "4"])
        let client = try limited.cluster.client(0)
        let (key, roles) = ("/" + String(repeating: "k", count: 60_000), (0..<10).map { "r\($0)" })
        for name in roles {
            let role = #"{"role":"\#(name)","permissions":{"kv":{"read":["\#(key)"],"write":[]}}}"#
            try #require(try client.json("PUT", "/v2/auth/roles/\(name)", role).status == 201)
        }
        for name in 0..<100 {
            let user = #"{"user":"\#(name)","password":"p","roles":\#(roles)}"#
            try #require(try client.json("PUT", "/v2/auth/users/\(name)", user).status == 200)
        }
        #expect(try client.request("GET", "/v2/auth/users").status == 503)
        try limited.requireWithinLimit()
    }

    @Test func aForcedStartReadsALongLogAsAStream() throws {
        let cluster = try KvdCluster(size: 1).started()
        let value = [UInt8](repeating: 1, count: 200_000)
        let keys = try KeysClient(cluster, 0)
        for _ in 0..<290 {
            let revision = try keys.put("k", value)
            let _: CompactionResponse = try keys.grpc.call(
                "/etcdserverpb.KV/Compact", CompactionRequest(revision: revision))
        }
        try cluster.restart(
            0, adding: ["--max-memory-bytes", "\(64 << 20)", "--force-new-cluster"])
        #expect(try KeysClient(cluster, 0).range(RangeRequest(prefix: "k")).count == 1)
    }

    @Test func observersShareTheLeadersValue() throws {
        let limited = try LimitedCluster(size: 1, limitMiB: 64)
        let (keys, name) = (try limited.keys(), Array("n".utf8))
        let observers = try (0..<150).map { _ in
            let stream = try keys.grpc.open("/v3electionpb.Election/Observe")
            try stream.send(LeaderRequest(name: name))
            return stream
        }
        try limited.keys().put("n/1", [0])
        for observer in observers { _ = try observer.receiveBytes() }
        try limited.keys().put("n/1", [UInt8](repeating: 1, count: 1_000_000))
        for observer in observers {
            let seen: LeaderResponse? = try observer.receive(timeout: .seconds(120))
            #expect(seen?.kv?.value.count == 1_000_000)
        }
        try limited.requireWithinLimit()
    }

    /// Without a quorum, each request waits for its read also after its client has given up.
    @Test(arguments: ["Range", "RangeStream"])
    func cancelledRequestsStayCounted(method: String) throws {
        let limited = try LimitedCluster(size: 2, limitMiB: 64)
        try limited.keys().put("k")
        limited.kill(1)
        let request = RangeRequest(key: [UInt8](repeating: 1, count: 1_000_000))
        for _ in 0..<100 {
            let keys = try limited.keys()
            let call = try keys.grpc.start("/etcdserverpb.KV/\(method)", request)
            try keys.grpc.ping()
            call.cancel()
        }
        try limited.requireWithinLimit()
    }

    @Test func readersThatHalfCloseStayCounted() throws {
        let limited = try LimitedCluster(size: 1, limitMiB: 64)
        let form = "value=" + String(repeating: "v", count: 900_000)
        try #require(
            try limited.cluster.client(0).request("PUT", "/v2/keys/k", form: form).status < 300)
        let readers = try (0..<40).map { _ in
            let reader = try limited.cluster.client(0)
            try reader.send("GET", "/v2/keys/k")
            _ = try? reader.head()
            reader.endOutput()
            return reader
        }
        try waitUntil("short queues") {
            try sendQueueBytes(port: limited.cluster.clientPorts[0]) <= limited.limitBytes / 4
        }
        withExtendedLifetime(readers) {}
    }

    @Test func stalledWatchersOfGRPCDoNotFillTheKernel() throws {
        let limited = try LimitedCluster(size: 1, limitMiB: 64)
        let (keys, port) = (try limited.keys(), limited.cluster.clientPorts[0])
        try keys.put("k")
        let watchers = try (0...300).map { _ in
            let watches = try limited.keys().watches()
            try watches.create(WatchCreateRequest(prefix: "k"))
            return watches
        }
        for _ in 0..<30 {
            let value = [UInt8](repeating: 1, count: 20_000)
            try waitUntil("a put") { (try? keys.put("k", value)) != nil }
            _ = try watchers[0].next()
        }
        try waitUntil("short queues") { try sendQueueBytes(port: port) <= limited.limitBytes / 4 }
        try limited.requireWithinLimit()
        withExtendedLifetime(watchers) {}
    }

    @Test func stalledWatchersOfTheGatewayStayWithinTheLimit() throws {
        let limited = try LimitedCluster(size: 1, limitMiB: 48)
        let keys = try limited.keys()
        try keys.put("k")
        let body = #"{"create_request":{"key":"aw=="}}"#
        let watchers = try (0...120).map { _ in
            let watcher = try limited.cluster.client(0)
            try watcher.send(
                "POST /v3/watch HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                    + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
            _ = (try watcher.head(), try watcher.chunk())
            return watcher
        }
        for _ in 0..<30 {
            try keys.put("k", [UInt8](repeating: 1, count: 15_000))
            while try #require(try watchers[0].chunk()).last != UInt8(ascii: "\n") {}
        }
        let kernelBytes = try sendQueueBytes(port: limited.cluster.clientPorts[0])
        #expect(limited.peakBytes + kernelBytes <= limited.limitBytes)
        withExtendedLifetime(watchers) {}
    }
}
