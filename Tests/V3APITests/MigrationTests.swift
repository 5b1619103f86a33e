import Foundation
import ProcessSupport
import TestSupport
import Testing
import V3Model

/// From a real etcd 3 to kvd on its data dirs, and back by a snapshot.
@Suite(.enabled(if: ExternalPrograms.etcd != nil && ExternalPrograms.etcdctl != nil, "no etcd"))
struct MigrationTests {
    private let folder: TemporaryDirectory
    private let setups: [MemberSetup]

    init() throws {
        let folder = try TemporaryDirectory()
        self.folder = folder
        setups = try (0..<4).map {
            try MemberSetup("m\($0)", in: folder, dataDirectory: folder.path("m\($0)"))
        }
    }

    private func start(
        _ n: Int, of range: Range<Int>, asEtcd: Bool, _ flags: [String] = []
    ) throws -> KvdProcess {
        try setups[n].start(
            .new(Array(setups[range])),
            adding: MemberSetup.slowTiming + (asEtcd ? ["--enable-v2"] : []) + flags,
            executable: asEtcd ? #require(ExternalPrograms.etcd) : ProcessSupport.executable("kvd"))
    }

    private func startAll(_ range: Range<Int>, asEtcd: Bool) throws -> [KvdProcess] {
        let members = try range.map { try start($0, of: range, asEtcd: asEtcd) }
        for member in members { try member.waitReady() }
        return members
    }

    private func killNine(_ members: [KvdProcess]) {
        for member in members { member.kill(SIGKILL) }
        for member in members { member.wait() }
    }

    /// Repeats a call that an election has made fail.
    @discardableResult
    private func call<Response: WireMessage>(
        _ method: String, _ request: some WireMessage, on n: Int, as _: Response.Type
    ) throws -> Response {
        var result: Result<Response, any Error> = .failure(V3Error.timedOut)
        try waitUntil("an answer of member \(n) to \(method)") {
            result = Result {
                try GRPCClient(port: setups[n].clientPort).call("/etcdserverpb.\(method)", request)
            }
            return (try? result.get()) != nil
        }
        return try result.get()
    }

    private func put(_ key: String, bytes: Int = 8, on n: Int) throws {
        let request = PutRequest(key: Array(key.utf8), value: [UInt8](repeating: 7, count: bytes))
        try call("KV/Put", request, on: n, as: PutResponse.self)
    }

    /// Returns the keys at the newest revision, and at revision 3.
    private func keys(on n: Int) throws -> [[KeyValue]] {
        try [Int64(0), 3].map {
            let request = RangeRequest(prefix: "", revision: $0)
            return try call("KV/Range", request, on: n, as: RangeResponse.self).kvs
        }
    }

    private func add(_ n: Int) throws {
        try waitUntil("member \(n) is added") {
            try HTTPConnection(port: setups[0].clientPort)
                .json("POST", "/v2/members", #"{"peerURLs":["\#(setups[n].peerURL)"]}"#).status
                == 201
        }
    }

    private func etcdctl(_ arguments: String...) throws {
        var invocation = Invocation([try #require(ExternalPrograms.etcdctl).path] + arguments)
        invocation.environment["ETCDCTL_API"] = "3"
        try invocation.output()
    }

    private func restoreByEtcd(_ file: String, as n: Int, of range: Range<Int>) throws {
        try etcdctl(
            "snapshot", "restore", file, "--data-dir", folder.path("m\(n)"), "--name", "m\(n)",
            "--initial-cluster", MemberSetup.list(Array(setups[range])),
            "--initial-advertise-peer-urls",
            setups[n].peerURL
        )
    }

    /// Gives a member a term that the others do not reach by their own campaigns.
    private func campaignAlone(_ n: Int, untilTerm term: Int) throws {
        let hasty = ["--heartbeat-interval", "2", "--election-timeout", "10"]
        let member = try start(n, of: 0..<3, asEtcd: false, hasty)
        try member.waitForLog("became candidate at term \(term)")
        member.stop(SIGTERM)
    }

    @Test func aKilledClusterGoesOnWithOneDatabaseLostAndGrows() throws {
        let etcds = try startAll(0..<3, asEtcd: true)
        for number in 0..<20 { try put("k\(number % 7)", on: number % 3) }
        let expected = try keys(on: 0)
        killNine(etcds)
        try FileManager.default.removeItem(atPath: folder.path("m2/member/snap/db"))

        var kvds = try (0..<2).map { try start($0, of: 0..<3, asEtcd: false) }
        #expect(try keys(on: 0) == expected && keys(on: 1) == expected)
        kvds.append(try start(2, of: 0..<3, asEtcd: false))
        #expect(try keys(on: 2) == expected)

        try add(3)
        kvds.append(try start(3, of: 0..<4, asEtcd: false, ["--initial-cluster-state=existing"]))
        #expect(try keys(on: 3) == expected)
        try put("new", on: 3)
        #expect(try keys(on: 2)[0].last?.name == "new")
        #expect(!kvds.contains { $0.log.contains("hashes to") || $0.log.contains("stores differ") })
    }

    @Test func aMemberThatIsRestoredAloneRefusesWritesWhileTheEtcdsHaveAQuorum() throws {
        let etcds = try startAll(0..<3, asEtcd: true)
        let file = folder.path("backup.db")
        try etcdctl("--endpoints", "127.0.0.1:\(setups[0].clientPort)", "snapshot", "save", file)
        etcds[0].stop(SIGTERM)
        try FileManager.default.removeItem(atPath: folder.path("m0"))
        try restoreByEtcd(file, as: 0, of: 0..<1)
        try expectFirstRefusesWrites(beside: Array(etcds[1...]))
    }

    @Test func anEmptiedFirstMemberRefusesWritesWhileTheEtcdsHaveAQuorum() throws {
        let first = try start(0, of: 0..<1, asEtcd: true, ["--strict-reconfig-check=false"])
        try first.waitReady()
        let others = try (1..<3).map { n in
            try add(n)
            let etcd = try start(
                n, of: 0..<n + 1, asEtcd: true, ["--initial-cluster-state=existing"])
            try etcd.waitReady()
            return etcd
        }
        first.stop(SIGTERM)
        try FileManager.default.removeItem(atPath: folder.path("m0"))
        try expectFirstRefusesWrites(beside: others)
    }

    private func expectFirstRefusesWrites(beside etcds: [KvdProcess]) throws {
        let kvd = try start(0, of: 0..<1, asEtcd: false)
        defer { killNine([kvd]) }
        try kvd.waitForLog("this member refuses writes")
        let response = try HTTPConnection(port: setups[0].clientPort)
            .json("POST", "/v3/kv/put", #"{"key":"YQ=="}"#)
        #expect(response.text.contains("another cluster with a quorum"))
        killNine(etcds)
        try put("new", on: 0)
    }

    /// etcd 3.4 saves the disarming and the grant in its database, but not their index.
    @Test func writesThatEtcdRefusedStayRefusedAfterTheirCauseHasEnded() throws {
        let etcd = try startAll(0..<1, asEtcd: true)[0]
        func send(_ path: String, _ body: String) throws -> Bool {
            try HTTPConnection(port: setups[0].clientPort).json("POST", "/v3/\(path)", body).status
                == 200
        }
        func alarm(_ action: String) throws -> Bool {
            try send("maintenance/alarm", #"{"action":"\#(action)","memberID":7,"alarm":1}"#)
        }
        for key in ["a", "b"] { try put(key, on: 0) }
        try #require(try alarm("ACTIVATE") && send("kv/deleterange", #"{"key":"YQ=="}"#))
        try #require(try !send("kv/put", #"{"key":"Yw=="}"#) && alarm("DEACTIVATE"))
        try #require(try !send("kv/put", #"{"key":"ZA==","lease":5}"#))
        try #require(try send("lease/grant", #"{"ID":5,"TTL":600}"#))
        let before = try keys(on: 0)
        etcd.kill(SIGTERM)
        etcd.wait()
        let kvd = try startAll(0..<1, asEtcd: false)[0]
        #expect(try keys(on: 0) == before)
        #expect(try send("kv/put", #"{"key":"ZA==","lease":5}"#), "\(kvd.log)")
    }

    @Test func etcdAndKvdStartOnASnapshotOfKvd() throws {
        var running = try startAll(0..<1, asEtcd: false)
        for number in 0..<12 { try put("k\(number % 9)", bytes: 30_000 * number, on: 0) }
        let compaction = CompactionRequest(revision: 3)
        try call("KV/Compact", compaction, on: 0, as: CompactionResponse.self)
        let (expected, file) = (try keys(on: 0), folder.path("snapshot.db"))
        try etcdctl("--endpoints", "127.0.0.1:\(setups[0].clientPort)", "snapshot", "save", file)
        try etcdctl("snapshot", "status", file)
        for n in 1...2 {
            try restoreByEtcd(file, as: n, of: n..<n + 1)
            running += try startAll(n..<n + 1, asEtcd: n == 1)
            #expect(try keys(on: n) == expected)
            try put("new", on: n)
        }
        killNine(running)
    }

    @Test func membersRestoredByEtcdsToolFollowOneRestoredByKvds() throws {
        let (source, file) = (try startAll(3..<4, asEtcd: true), folder.path("snapshot.db"))
        for key in ["a", "b"] { try put(key, on: 3) }
        let expected = try keys(on: 3)
        try etcdctl("--endpoints", "127.0.0.1:\(setups[3].clientPort)", "snapshot", "save", file)
        killNine(source)
        try Invocation([
            ProcessSupport.executable("kvd-dump").path, "restore", file, "--to", folder.path("m0"),
            "--name", "m0", "--initial-cluster", MemberSetup.list(Array(setups[0..<3])),
        ]).output()
        for n in 1..<3 { try restoreByEtcd(file, as: n, of: 0..<3) }
        try campaignAlone(1, untilTerm: 40)
        try campaignAlone(2, untilTerm: 80)

        let first = try (0..<2).map { try start($0, of: 0..<3, asEtcd: false) }
        #expect(try keys(on: 1) == expected)
        try put("new", on: 1)
        killNine(first)
        let second = try (1..<3).map { try start($0, of: 0..<3, asEtcd: false) }
        #expect(try keys(on: 2)[0].map(\.name) == ["a", "b", "new"])
        killNine(second)
    }

    @Test func aDirIsNotTakenOverWhileAnotherMemberRunsEtcd() throws {
        let etcds = try startAll(0..<2, asEtcd: true)
        try put("k", on: 0)
        try put("k", on: 0)
        killNine([etcds[0]])
        let kvd = try start(0, of: 0..<2, asEtcd: false)
        try waitUntil("kvd's wait") { kvd.log.contains("runs etcd 3.") }
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.path("m0/member"))
        #expect(names.sorted() == ["snap", "wal"])
        killNine([etcds[1]])
        let second = try start(1, of: 0..<2, asEtcd: false)
        #expect(try keys(on: 0)[0].first?.version == 2)
        killNine([kvd, second])
    }

    @Test func aDirGoesBackToEtcdIfSilentMembersTurnOutToRunIt() throws {
        var etcds = try startAll(0..<3, asEtcd: true)
        for _ in 0..<2 { try put("old", on: 2) }
        killNine(etcds)
        let kvd = try start(2, of: 0..<3, asEtcd: false)
        try waitUntil("kvd's campaign") { kvd.log.contains("candidate") }
        etcds = try (0..<2).map { try start($0, of: 0..<3, asEtcd: true) }
        try put("new", on: 0)
        try waitUntil("kvd's end: \(kvd.log)") { kvd.log.contains("etcd can still use it") }
        kvd.wait()
        etcds.append(try start(2, of: 0..<3, asEtcd: true))
        #expect(try keys(on: 2) == keys(on: 0))
        killNine(etcds)
    }
}
