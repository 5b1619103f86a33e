import ClientSupport
import KVClient
import ProcessSupport
import TestSupport
import Testing

@Suite(.ownThreads) struct SocketTests {
    @Test func usesOnlyTheSocketsThatItWasGiven() async throws {
        let cluster = try KvdCluster(size: 1)
        let tcp = "http://127.0.0.1:\(cluster.clientPorts[0])"
        let socket = "unix://\(cluster.folder.path("clients:0"))"
        let urls = "\(tcp),\(socket)"
        try cluster.start(
            0, adding: ["--listen-client-urls", urls, "--advertise-client-urls", urls])
        try cluster.waitReady()
        let local = try KVClient.patient(endpoints: [socket])
        _ = try await local.set("/a b", to: "1")
        #expect(try await local.get("/a b").node.value == "1")
        #expect(local.endpoints == [socket])
        let remote = try KVClient.patient(endpoints: [tcp])
        #expect(try await remote.get("/a b").node.value == "1")
        #expect(remote.endpoints == [tcp])
        #expect(await !remote.isHealthy(socket))
        withExtendedLifetime(cluster) {}
    }
}
