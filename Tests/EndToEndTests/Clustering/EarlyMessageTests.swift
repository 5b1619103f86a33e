import Cluster
import Glibc
import ProcessSupport
import RaftModel
import TestSupport
import Testing

/// Clients and a leader call a member while it starts. The test is the leader of two members.
@Suite struct EarlyMessageTests {
    private let cluster: KvdCluster
    private let clusterID: String
    private let follower: MemberID
    private let leader: MemberID

    /// Leaves a stopped member whose log has the two first entries, of term 1.
    init() throws {
        let cluster = try KvdCluster(size: 2, extra: [])
        try cluster.start(0)
        let member = try #require(cluster.members[0])
        func id(after text: String) throws -> MemberID {
            let line = try Regex("\(text) ([0-9a-f]+)\\s", as: (Substring, Substring).self)
            try waitUntil("a line with \(text)") { member.log.contains(line) }
            let hex = try #require(member.log.firstMatch(of: line)).1
            return MemberID(try #require(UInt64(hex, radix: 16)))
        }
        self.cluster = cluster
        follower = try id(after: "added local member")
        leader = try id(after: "added member")
        let members = try cluster.client(0).request("GET", "/v2/members")
        clusterID = try #require(members["x-etcd-cluster-id"])
        try stop()
    }

    @Test func entriesThatComeDuringTheStartReachTheLog() throws {
        try startWithManyPorts()
        // The terms are above those of the member's own elections.
        try append("early", index: 3, term: 1000, afterTerm: 1)
        try #require(cluster.members[0]).waitForLog("starting to connect to peer")
        try append("late", index: 4, term: 2000, afterTerm: 1000)
        try waitForKey("late")
        try stop()

        try cluster.start(0)
        try waitForKey("early")
        try waitForKey("late")
    }

    @Test func clientsThatConnectDirectlyAfterTheBindAreAnswered() throws {
        var clients: [HTTPConnection] = []
        for port in try startWithManyPorts() {
            try waitUntil("port \(port) is bound") {
                // The pause between two polls would miss the moment.
                for _ in 0..<1000 {
                    guard let client = try? HTTPConnection(port: port) else { continue }
                    clients.append(client)
                    return true
                }
                return false
            }
        }
        for client in clients { #expect(try client.request("GET", "/version").status == 200) }
    }

    /// Returns the client ports. Their number lengthens the start.
    @discardableResult
    private func startWithManyPorts() throws -> [Int] {
        let ports = try ([cluster.clientPorts[0]] + FreePorts.take(200)).sorted()
        let urls = ports.map { "http://127.0.0.1:\($0)" }
        try cluster.start(0, adding: ["--listen-client-urls", urls.joined(separator: ",")])
        return ports
    }

    /// Posts a committed put of `key` as soon as the peer port takes it.
    private func append(_ key: String, index: UInt64, term: UInt64, afterTerm: UInt64) throws {
        let put = Request(id: index, method: .put, path: Array("/1/\(key)".utf8))
        let message = Message(
            .append, to: follower, from: leader, term: term, logTerm: afterTerm, index: index - 1,
            entries: [Entry(term: term, index: index, data: put.encoded())], commit: index)
        let port = cluster.peerPorts[0]
        // A leader without a history would be asked for its members first.
        let claim = HistoryClaim(of: leader, .settled, in: .init(origin: .new), tag: 1).text
        try waitUntil("entry \(index) is taken") {
            (try? ReplayedMembers.post(message, port: port, cluster: clusterID, history: claim))
                == 204
        }
    }

    private func waitForKey(_ key: String) throws {
        let member = try #require(cluster.members[0])
        try waitUntil("the key \(key); the log:\n\(member.log)") {
            try #require(member.isRunning, "\(member.log)")
            return (try? cluster.client(0).request("GET", "/v2/keys/\(key)"))?.status == 200
        }
    }

    private func stop() throws {
        let member = try #require(cluster.members[0])
        try #require(member.stop(SIGTERM) == -SIGTERM, "\(member.log)")
    }
}
