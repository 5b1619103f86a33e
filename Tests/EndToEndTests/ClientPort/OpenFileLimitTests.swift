import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// A member with few file descriptors keeps some for its log.
@Suite(.long, .serialized, .timeLimit(.minutes(5 * Patience.factor))) struct OpenFileLimitTests {
    private let cluster: KvdCluster

    init() throws {
        Socket.raiseOpenFileLimit()
        cluster = try KvdCluster(size: 1)
    }

    /// - Parameter preparation: commands of the shell that becomes the member.
    private func start(after preparation: String, threads: Int = 1) throws -> KvdProcess {
        let setup = cluster.setups[0]
        let script = "\(preparation); ETCD_CLIENT_THREADS=\(threads) exec \"$0\" \"$@\""
        return try KvdProcess(
            executable: URL(filePath: "/bin/bash"),
            arguments: ["-c", script, ProcessSupport.executable("kvd").path]
                + setup.arguments(.alone) + ["--snapshot-count=50"],
            clientPort: setup.clientPort, logPath: setup.logPath)
    }

    private func setSoftLimit(of member: KvdProcess, to count: Int) throws {
        try Invocation(["prlimit", "--pid", "\(member.processID)", "--nofile=\(count):"]).output()
    }

    /// Opens watches until one fails, and returns that one's status if it has one.
    private func fillClientPort() throws -> (watches: [HTTPConnection], refusal: Int?) {
        var watches: [HTTPConnection] = []
        for _ in 0..<1024 {
            let watch = try cluster.client(0)
            try? watch.send("GET", "/v2/keys/quiet?wait=true")
            let status = try? watch.head().status
            guard status == 200 else { return (watches, status) }
            watches.append(watch)
        }
        throw HarnessError("the member accepts more connections than it has descriptors")
    }

    private func writeUntilASnapshotIsDue(_ client: HTTPConnection) throws {
        for _ in 0..<60 {
            try #require(try client.request("PUT", "/v2/keys/a", form: "value=1").status < 300)
        }
    }

    private func expectSnapshot(_ member: KvdProcess) throws {
        try member.waitForLog("saved snapshot")
        #expect(!member.log.contains("EMFILE"), "\(member.log)")
    }

    @Test(arguments: [(64, 0), (1, 300)])
    func theConnectionLimitAllowsForOpenDescriptors(threads: Int, inherited: Int) throws {
        let member = try start(
            after: "ulimit -n 600; for n in $(seq \(inherited)); do exec {file}</dev/null; done",
            threads: threads)
        try member.waitReady()
        #expect(try fillClientPort().refusal == 503)
    }

    /// The connection limit does not know of the lower limit, so only the reserve helps.
    @Test func clientsLeaveDescriptorsForPeersAndFiles() throws {
        let member = try start(after: "ulimit -n 1024")
        try member.waitReady()
        try setSoftLimit(of: member, to: 200)
        let writer = try cluster.client(0)
        try #require(try writer.request("GET", "/version").status == 200)
        let clients = try fillClientPort()
        let port = cluster.peerPorts[0]
        #expect(try HTTPConnection(port: port).request("GET", "/version").status == 200)
        let peers = try (0..<100).map { _ in try HTTPConnection(port: port) }
        defer { withExtendedLifetime((clients, peers)) {} }
        #expect(peers.contains { (try? $0.request("GET", "/version")) == nil })
        try writeUntilASnapshotIsDue(writer)
        try expectSnapshot(member)
        #expect(member.log.contains("nearly all of the 200 file descriptors are in use"))
    }

    /// Starts a member, takes its free descriptors, and sends the writes for a snapshot.
    private func startWithoutDescriptors() throws -> (KvdProcess, writer: HTTPConnection) {
        let member = try start(after: "ulimit -n 1024")
        try member.waitReady()
        let writer = try cluster.client(0)
        try #require(try writer.request("GET", "/version").status == 200)
        try setSoftLimit(of: member, to: 3)
        // Any write can wait for a file, so the test does not wait for the responses.
        for _ in 0..<60 { try writer.send("PUT", "/v2/keys/a?value=1") }
        return (member, writer)
    }

    @Test func filesWaitForAFreeDescriptor() throws {
        let (member, writer) = try startWithoutDescriptors()
        while !writer.isSilent(milliseconds: 1000) { _ = try writer.response() }
        try setSoftLimit(of: member, to: 1024)
        try expectSnapshot(member)
    }

    @Test func aRunningMemberOutlastsALongShortage() throws {
        let (member, writer) = try startWithoutDescriptors()
        try member.waitForLog("waiting to open", within: .seconds(60))
        try setSoftLimit(of: member, to: 1024)
        // The first writes may have timed out.
        for _ in 0..<60 { _ = try writer.response() }
        try waitUntil("a write") { try writer.request("PUT", "/v2/keys/a").status < 300 }
        try writeUntilASnapshotIsDue(writer)
        try member.waitForLog("saved snapshot")
    }

    @Test(arguments: [(1, 14), (64, 100)])
    func aStartNamesTheLimitThatItNeeds(threads: Int, limit: Int) throws {
        let refused = try start(after: "ulimit -n \(limit)", threads: threads)
        try #require(refused.wait() == 1)
        let needed = try #require(refused.log.firstMatch(of: /of the unit\) to (\d+)/)).1
        try start(after: "ulimit -n \(needed); ulimit -Sn \(limit)", threads: threads).waitReady()
    }

    @Test func aConnectionWaitsForAFreeDescriptor() throws {
        let member = try start(after: "ulimit -n 1024")
        try member.waitReady()
        try setSoftLimit(of: member, to: 3)
        let caller = try HTTPConnection(port: cluster.peerPorts[0])
        try member.waitForLog("cannot accept a connection")
        try setSoftLimit(of: member, to: 1024)
        #expect(try caller.request("GET", "/version").status == 200)
    }
}
