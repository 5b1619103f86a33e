import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Members that know each other by name.
@Suite struct HostNameTests {
    private let names: NameServer
    private let cluster: KvdCluster

    /// Outlasts every deadline of a test.
    private static let hanging = NameServer.Pace.slow(milliseconds: 3_600_000)

    init() throws {
        (names, cluster) = (try NameServer(), try KvdCluster(size: 3))
        for n in 0..<3 {
            cluster.setups[n].peerURL = "http://m\(n + 1).test:\(cluster.peerPorts[n])"
        }
    }

    @discardableResult
    private func start(
        _ n: Int, _ origin: MemberSetup.Origin? = nil, adding flags: [String] = []
    ) throws -> KvdProcess {
        try cluster.start(n, origin, adding: flags, environment: names.environment)
        return try #require(cluster.members[n])
    }

    private func waitForProblem(_ text: String) throws {
        try waitUntil("the status has \(text)") {
            try cluster.client(0).request("GET", "/v2/status").text.contains(text)
        }
    }

    @Test func aNameThatHangsStopsNeitherMembersNorClients() throws {
        for host in ["m1.test", "m2.test"] { try names.set(host) }
        try names.set("m3.test", Self.hanging)
        for n in 0..<2 { try start(n) }
        try cluster.waitReady()
        try waitForProblem("lookup m3.test: DNS has not answered yet")
        var call = Invocation(
            built: "kvctl",
            [
                "--endpoints", "http://m3.test:1,http://m1.test:\(cluster.clientPorts[0])",
                "member", "list",
            ])
        call.environment.merge(names.environment) { $1 }
        #expect(try call.output().contains("m2.test"))
    }

    /// Each lookup takes longer than a dial may.
    @Test func slowLookupsStillFormAClusterAndFindALostLog() throws {
        for n in 1...3 { try names.set("m\(n).test", .slow(milliseconds: 1500)) }
        for n in 0..<3 { try start(n) }
        try cluster.waitReady()
        cluster.killNine(2)
        let wiped = try start(2, adding: ["--data-dir", cluster.folder.path("empty")])
        try wiped.waitForLog("has already been bootstrapped")
    }

    @Test func theLastAddressServesWhileDNSIsDown() throws {
        for n in 1...3 { try names.set("m\(n).test") }
        for n in 0..<2 { try start(n) }
        try cluster.waitReady()
        try names.setAll(Self.hanging)
        cluster.killNine(1)
        try start(1).waitReady()
        try waitForProblem("Its last address, 127.0.0.1, is used")
        try cluster.members[0]?.waitForLog("DNS gives no address for member m2")
    }

    @Test(arguments: [
        "--initial-advertise-peer-urls=http://127.0.0.1", "--listen-peer-urls=http://m1.test",
    ])
    func aFirstStartWaitsForItsOwnName(flag: String) throws {
        let member = try start(0, .alone, adding: ["\(flag):\(cluster.peerPorts[0])"])
        try member.waitForLog("for DNS: lookup m1.test: no such host")
        try names.set("m1.test")
        try member.waitReady()
    }

    @Test func aMemberThatJoinsWaitsForTheNamesOfTheOthers() throws {
        try start(0, .alone).waitReady()
        let body = #"{"peerURLs":["\#(cluster.setups[1].peerURL)"]}"#
        #expect(try cluster.client(0).json("POST", "/v2/members", body).status == 201)
        try start(1, .existing(Array(cluster.setups[..<2])))
            .waitForLog("for DNS: lookup m1.test: no such host")
        for host in ["m1.test", "m2.test"] { try names.set(host) }
        try cluster.waitReady()
    }
}
