import ProcessSupport
import TestSupport
import Testing
import V3Model

@Suite(.serialized) struct AbandonedCallTests {
    /// The member proposes in the order of arrival, so the last write shows that the others are
    /// dropped.
    @Test(arguments: ["0", "2"])
    func writesThatWaitForALeaderEndWithTheirClients(threads: String) throws {
        let server = try KeysCluster(size: 2, ["--client-threads", threads])
        let (keys, cluster) = (server.keys, server.cluster)
        try keys.put("held")
        let status = try OperatorClient(cluster, 0)
        try status.grant(ttl: 600, id: 1)
        cluster.killNine(1)
        try waitUntil("no leader") { try status.status().leader == 0 }

        let put = "/etcdserverpb.KV/Put"
        let (closing, hasty) = (try server.connect(), try server.connect())
        let cancelled = try [
            keys.grpc.start(put, PutRequest(key: Array("k/cancelled".utf8))),
            keys.grpc.start("/v3lockpb.Lock/Unlock", UnlockRequest(key: Array("held".utf8))),
            keys.grpc.start("/v3lockpb.Lock/Lock", LockRequest(name: Array("k".utf8), lease: 1)),
        ]
        _ = try closing.grpc.start(put, PutRequest(key: Array("k/closed".utf8)))
        try keys.grpc.ping()
        try closing.grpc.ping()
        for call in cancelled { call.cancel() }
        try keys.grpc.ping()
        closing.grpc.close()
        hasty.grpc.metadata["grpc-timeout"] = "50m"
        #expect(throws: V3Error.self) { try hasty.put("k/late") }

        let (v2, gateway) = (try cluster.client(0), try cluster.client(0))
        try v2.send("PUT", "/v2/keys/k", form: "value=old")
        try gateway.send("POST", "/v3/kv/put", form: #"{"key":"ay9q"}"#)
        for connection in [v2, gateway] {
            connection.endOutput()
            #expect(try connection.response().text.contains("was dropped"))
        }

        try cluster.start(1)
        try waitUntil("a write") { (try? keys.put("last")) != nil }
        #expect(try keys.range(RangeRequest(prefix: "k/")).kvs.map(\.name) == [])
        #expect(try keys.range(RangeRequest(prefix: "held")).count == 1)
        #expect(try cluster.client(0).request("GET", "/v2/keys/k").status == 404)
    }

    @Test(arguments: ["0", "2"])
    func aClientThatOnlyEndsItsInputGetsItsAnswer(threads: String) throws {
        let server = try KeysCluster(["--client-threads", threads, "--election-timeout", "2000"])
        let writes = [("PUT", "/v2/keys/k", "value=v"), ("POST", "/v3/kv/put", #"{"key":"aw=="}"#)]
        for (method, target, body) in writes {
            let connection = try server.cluster.client(0)
            try connection.send(method, target, form: body)
            connection.endOutput()
            #expect(try connection.response().status < 300)
        }
    }
}
