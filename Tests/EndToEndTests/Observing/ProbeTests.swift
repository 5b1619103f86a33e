import Foundation
import ProcessSupport
import TestSupport
import Testing

/// The probes and the metrics port. The texts are those of etcd 3.5.30.
@Suite struct ProbeTests {
    private func get(_ port: Int, _ target: String) throws -> String {
        let response = try HTTPConnection(port: port).request("GET", target)
        return "\(response.status) \(response.text)"
    }

    @Test(arguments: ["1", "2"])
    func aMemberWithoutAQuorumIsAliveAndNotReady(clientThreads: String) throws {
        let (cluster, metrics) = (try KvdCluster(size: 2), try FreePorts.take(1)[0])
        try cluster.start(
            0,
            adding: [
                "--listen-metrics-urls=http://127.0.0.1:\(metrics)", "--compatibility=etcd3",
                "--client-threads=\(clientThreads)",
            ])
        try cluster.startAndWait(1)
        let ports = [cluster.clientPorts[0], metrics]
        for port in ports {
            try waitUntil("port \(port) is ready") { try get(port, "/readyz") == "200 ok\n" }
            try waitUntil("port \(port) is healthy") {
                try get(port, "/health") == #"200 {"health":"true","reason":""}"#
            }
        }
        cluster.killNine(1)
        // The leader does not know yet that it is alone, so only a read can show it.
        #expect(try get(metrics, "/readyz/linearizable_read").hasPrefix("503 [-]linearizable_read"))
        try waitUntil("the leader steps down") { try get(metrics, "/health").contains("NO LEADER") }
        for port in ports {
            #expect(try get(port, "/livez?verbose") == "200 [+]serializable_read ok\nok\n")
            #expect(try get(port, "/health?exclude=NOSPACE&serializable=true").hasPrefix("200 "))
            #expect(try get(port, "/readyz").hasPrefix("503 [+]data_corruption ok\n"))
            #expect(try get(port, "/readyz?exclude=linearizable_read") == "200 ok\n")
            #expect(try get(port, "/readyz/none") == "404 404 page not found\n")
        }
        let page = try get(metrics, "/metrics")
        #expect(
            page.contains(#"etcd_server_healthcheck{name="linearizable_read",type="readyz"} 0"#))
        #expect(page.contains(/\nkvd_engine_turn_duration_seconds_count [1-9]/))
        #expect(page.contains(#"etcd_server_version{server_version="3.5.30"} 1"#))
        #expect(!page.contains(#"etcd_http_received_total{method="PUT"} 0"#))
    }

    @Test func theMetricsPortServesNoKeysAndIsNeverFull() throws {
        let (cluster, metrics) = (try KvdCluster(size: 1), try FreePorts.take(1)[0])
        try cluster.start(
            0, adding: ["--listen-metrics-urls=http://127.0.0.1:\(metrics)", "--max-connections=2"])
        try cluster.waitReady()
        let silent = try (0..<70).map { _ in try HTTPConnection(port: metrics) }
        let client = try HTTPConnection(port: metrics)
        for path in ["/v2/keys/", "/v2/members", "/v2/admin/backup", "/version", "/debug/vars"] {
            #expect(try client.request("GET", path).status == 404, "\(path)")
        }
        #expect(try client.request("PUT", "/v2/keys/a", form: "value=1").status == 404)
        #expect(try client.request("POST", "/livez")["allow"] == "GET")
        #expect(try client.request("HEAD", "/metrics").status == 200)
        #expect(silent[0].endsWithin(milliseconds: 20_000))
        try client.send("GET /readyz HTTP/1.1\r\nHost: h\r\n\r\nGET /health HTTP/1.0\r\n\r\n")
        client.endOutput()
        #expect(try client.response().text == "ok\n")
        #expect(try client.response().text == #"{"health": "true"}"#)
        #expect(client.endsWithin(milliseconds: 20_000))
        let upgrade = "Connection: Upgrade\r\nUpgrade: h2c\r\n"
        let asking = try HTTPConnection(port: metrics).request("GET", "/livez", headers: upgrade)
        #expect(asking.status == 200 && asking["connection"] == "close")
        let malformed = try HTTPConnection(port: metrics)
        try malformed.send("no request\r\n\r\n")
        #expect(try malformed.response().status == 400)
    }

    /// The timeout for a head would end them later, and the member's memory sooner.
    @Test(arguments: [("", "\r\n"), ("GET / HTTP/1.1\r\nHost:", "  ")])
    func noPortKeepsAnEndlessHead(start: String, filler: String) throws {
        let (cluster, metrics) = (try KvdCluster(size: 1), try FreePorts.take(1)[0])
        try cluster.start(0, adding: ["--listen-metrics-urls=http://127.0.0.1:\(metrics)"])
        try cluster.waitReady()
        // The other ports drop empty lines.
        let others = start.isEmpty ? [] : [cluster.peerPorts[0], metrics]
        for port in [cluster.clientPorts[0]] + others {
            let client = try HTTPConnection(port: port)
            let end = start.isEmpty ? "GET / HTTP/1.1\r\nHost:" : ""
            try? client.send(start + String(repeating: filler, count: 2 << 20) + end + "h\r\n\r\n")
            let status = try? client.response().status
            #expect(status == 431 || client.hasEnded || client.wasReset, "port \(port)")
        }
    }

    @Test func onlyClientsSeeTheVersionOfEtcd3() throws {
        let cluster = try KvdCluster(size: 1)
        try cluster.startAndWait(0, adding: ["--compatibility=etcd3", "--max-request-bytes=2000"])
        try waitUntil("the cluster has a version") {
            try get(cluster.clientPorts[0], "/version")
                == #"200 {"etcdserver":"3.5.30","etcdcluster":"3.5.0"}"#
        }
        #expect(try get(cluster.peerPorts[0], "/version").contains(#""etcdserver":"2.3.8""#))
        let form = "value=" + String(repeating: "a", count: 5000)
        #expect(try cluster.client(0).request("PUT", "/v2/keys/a", form: form).status == 201)
    }
}
