import LoadGenerator
import ProcessSupport
import TestSupport
import Testing
import V3Model

/// `kvd-bench v3` counts what a real member does.
@Suite struct LoadTests {
    private let cluster: KvdCluster

    init() throws { cluster = try KvdCluster(size: 1) }

    private func start(_ flags: [String] = []) throws -> V3Servers {
        try cluster.start(0, adding: flags)
        try cluster.waitReady()
        return V3Servers(["http://127.0.0.1:\(cluster.clientPorts[0])"])
    }

    private func run(
        _ kind: V3Plan.Kind, _ servers: V3Servers, preloads: Bool = true, threadCount: Int = 1
    ) throws -> V3Report {
        var plan = V3Plan(kind, servers)
        (plan.connectionCount, plan.depth, plan.keyCount) = (2, 4, 20)
        (plan.watchCount, plan.watchStreamCount, plan.duration) = (60, 7, .milliseconds(200))
        plan.threadCount = threadCount
        let run = try BenchRun(takesSignals: false)
        if plan.readsKeys, preloads { _ = try run.preload(plan) }
        return V3Report(try run(plan))
    }

    private func revision() throws -> Int {
        let response: RangeResponse = try GRPCClient(port: cluster.clientPorts[0])
            .call("/etcdserverpb.KV/Range", RangeRequest(key: [0]))
        return Int(response.header.revision)
    }

    @Test(arguments: [1, 2]) func eachPutHasARevisionAndItsEvents(threadCount: Int) throws {
        let servers = try start()
        let puts = try run(.put, servers, threadCount: threadCount)
        #expect(puts.requests > 0 && puts.faultsCount == 0)
        #expect(try revision() == 1 + puts.requests)
        let watched = try run(.watch, servers, threadCount: threadCount)
        #expect(watched.requests > 0 && watched.requests + watched.unsent <= 200)
        #expect(watched.events == 3 * watched.requests && watched.missedEvents == 0)
    }

    @Test func readsCountOnlyIfTheyFindAKey() throws {
        let servers = try start()
        for kind in [V3Plan.Kind.get, .range] {
            let empty = try run(kind, servers, preloads: false)
            #expect(empty.requests == 0 && Array(empty.errors.keys) == ["no key found"])
        }
        for kind in [V3Plan.Kind.get, .range] {
            let report = try run(kind, servers)
            #expect(report.requests > 0 && report.faultsCount == 0)
        }
    }

    @Test func updatesKnowTheRevisionsThatAllThreadsHavePreloaded() throws {
        var plan = V3Plan(.update, try start())
        (plan.connectionCount, plan.threadCount, plan.keyCount) = (3, 3, 200)
        let run = try BenchRun(takesSignals: false)
        _ = try run.preload(plan)
        #expect(try revision() == 201)
        // With one call at a time, no compare fails.
        (plan.connectionCount, plan.threadCount, plan.depth) = (1, 1, 1)
        plan.duration = .milliseconds(200)
        let report = V3Report(try run(plan))
        #expect(try report.requests > 0 && revision() == 201 + report.requests)
    }

    @Test func refusedPutsAreErrors() throws {
        let report = try run(.put, start(["--max-request-bytes=100", "--compatibility=etcd3"]))
        #expect(report.requests == 0)
        #expect(Array(report.errors.keys) == ["code 3, etcdserver: request is too large"])
    }

    /// Starts the member with a further port, which demands a certificate of the authority.
    private func startWithMutualTLS() throws -> (V3Servers, TestAuthority) {
        let authority = try TestAuthority("ca", in: cluster.folder.path("ca"))
        let own = try authority.issue("server")
        let url = "https://127.0.0.1:\(try FreePorts.take(1)[0])"
        var servers = try start([
            "--listen-client-urls=\(url),http://127.0.0.1:\(cluster.clientPorts[0])",
            "--cert-file", own.certificate, "--key-file", own.key, "--client-cert-auth",
            "--trusted-ca-file", authority.certificate, "--bcrypt-cost=4",
        ])
        (servers.urls, servers.authority) = ([url], authority.certificate)
        return (servers, authority)
    }

    @Test func kubernetesMixRunsWithMutualTLS() throws {
        var (servers, authority) = try startWithMutualTLS()
        #expect(throws: BenchError.self) { try run(.kubernetes, servers) }
        let client = try authority.issue("client")
        (servers.certificate, servers.key) = (client.certificate, client.key)
        let report = try run(.kubernetes, servers)
        #expect(report.faultsCount == 0 && report.requests > 0 && report.events <= report.requests)
        #expect(try revision() >= 21 + report.events)
    }

    @Test func aUserIsKnownByCertificateOrPassword() throws {
        var (servers, authority) = try startWithMutualTLS()
        let client = try GRPCClient(port: cluster.clientPorts[0])
        let steps: [(String, any WireMessage)] = [
            ("UserAdd", AuthUserAddRequest(name: "root", password: "a:b")),
            ("UserGrantRole", AuthUserGrantRoleRequest(user: "root", role: "root")),
            ("AuthEnable", EmptyMessage()),
        ]
        for (name, request) in steps {
            _ = try client.call("/etcdserverpb.Auth/\(name)", bytes: request.encoded())
        }
        for name in ["root", "stranger"] {
            let issued = try authority.issue(name)
            (servers.certificate, servers.key) = (issued.certificate, issued.key)
            let errors = name == "root" ? [] : ["code 7, etcdserver: permission denied"]
            #expect(try Array(run(.put, servers).errors.keys) == errors)
        }
        servers.user = "root:wrong"
        #expect(throws: BenchError.self) { try run(.put, servers) }
        servers.user = "root:a:b"
        let report = try run(.watch, servers)
        #expect(report.events > 0 && report.errors.isEmpty)
    }
}
