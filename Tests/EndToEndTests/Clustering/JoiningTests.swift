import Faults
import Foundation
import ProcessSupport
import RaftModel
import Storage
import TestSupport
import TestTraits
import Testing

/// Members that join a running cluster with `--initial-cluster-state existing`, on real processes.
@Suite(.long, .serialized) struct JoiningTests {
    /// A member joins by entries alone, or by a snapshot first.
    @Test(arguments: [false, true])
    func aFourthMemberJoinsAndCatchesUp(bySnapshot: Bool) throws {
        let timing = MemberSetup.fastTiming
        let snapshots = bySnapshot ? ["--snapshot-bytes", "200000"] : []
        let cluster = try GrowingCluster(size: 3, extra: timing + snapshots)
        let client = try cluster.members[0].client()
        for n in 0..<500 {
            let put = try client.request("PUT", "/v2/keys/\(n)", form: "value=\(n)")
            try #require(put.status == 201)
        }
        if bySnapshot {
            // A refused write makes the log much larger than the snapshot that follows it.
            let form = "prevExist=true&value=" + String(repeating: "v", count: 600_000)
            try #require(try client.request("PUT", "/v2/keys/none", form: form).status == 404)
            for member in cluster.members {
                let path = "\(member.dataDirectory)/member/snap"
                try waitUntil("\(member.name) has a snapshot") {
                    try FileManager.default.contentsOfDirectory(atPath: path)
                        .contains { $0.hasSuffix(".ksnap") }
                }
            }
            // After a restart, a member's log in memory begins after its snapshot.
            for member in cluster.members { member.killNine() }
            for member in cluster.members { try cluster.start(member, isExisting: false) }
            for member in cluster.members { try member.waitReady() }
        }
        let fourth = try cluster.add()
        try cluster.start(fourth)
        try fourth.waitReady()
        let log = try #require(fourth.process).log
        #expect(log.contains("received a snapshot at index") == bySnapshot, "\(log)")
        for n in [0, 250, 499] {
            let get = try fourth.client().request("GET", "/v2/keys/\(n)")
            #expect(get.node["value"] as? String == "\(n)")
        }
        let own = try waitForMember(named: fourth.name, on: cluster.members[1])
        #expect(own["clientURLs"] as? [String] == [fourth.clientURL])
        #expect(own["peerURLs"] as? [String] == [fourth.peerURL])
        #expect(own["id"] as? String == fourth.id)
        // A member with a name in the list has been promoted. A quorum of four is three.
        cluster.members[0].killNine()
        try waitUntil("a write on the fourth", within: .seconds(20)) {
            try fourth.client().request("PUT", "/v2/keys/on", form: "value=1").status < 300
        }
        // It starts from its own log, whatever the flags say.
        fourth.killNine()
        try cluster.start(fourth)
        try fourth.waitReady()
        #expect(try fourth.client().request("GET", "/v2/keys/499").status == 200)
    }

    @Test func itWaitsWithAnEmptyLogOverRestarts() throws {
        let cluster = try GrowingCluster(size: 1)
        let second = try cluster.add()
        // Without its peer, it learns the ids but gets no entries.
        try cluster.start(second)
        try waitUntil("the start") { second.process?.log.contains("starting member") == true }
        cluster.members[0].killNine()
        second.killNine()
        try cluster.start(second)
        try #require(second.process).waitForLog("listening for client requests")
        let early = try? second.client().request("GET", "/v2/members")
        #expect(early.map { $0.status } == 200)
        try cluster.start(cluster.members[0])
        try second.waitReady()
        _ = try waitForMember(named: second.name, on: cluster.members[0])
    }

    /// One of the asked members accepts the connection and never answers. The other's answer
    /// suffices.
    @Test func aMemberThatStandsStillHoldsUpNobodyWhoJoins() throws {
        let cluster = try GrowingCluster(size: 3)
        let fourth = try cluster.add()
        let still = cluster.members[1]
        still.process?.kill(SIGSTOP)
        defer { still.process?.kill(SIGCONT) }
        try cluster.start(fourth, waits: false)
        try #require(fourth.process).waitForLog("starting member")
        let log = try #require(fourth.process).log
        #expect(!log.contains("could not get cluster response from"), "\(log)")
        still.process?.kill(SIGCONT)
        try fourth.waitReady()
    }

    /// All members that it knows were replaced while it was down. The log says so, and names the
    /// remedy: with a present member's URL it rejoins. This works even if it does not know that the
    /// others were kvds. Then its elections have raised its term above the leader's.
    @Test(arguments: [true, false])
    func aMemberWhoseOthersWereAllReplacedIsHelpedByTheFlags(knowsKvds: Bool) throws {
        let cluster = try GrowingCluster(size: 3)
        let sleeper = cluster.members[2]
        let note = "\(sleeper.dataDirectory)/member/kvds"
        try waitUntil("it has noted both") {
            let bytes = try? Data(contentsOf: URL(fileURLWithPath: note))
            return bytes.flatMap { KnownKvdPeers([UInt8]($0)) }?.members.count == 2
        }
        sleeper.killNine()
        if !knowsKvds { try FileManager.default.removeItem(atPath: note) }
        for old in [cluster.members[0], cluster.members[1]] {
            old.id = try #require(waitForMember(named: old.name, on: old)["id"] as? String)
            let learner = try cluster.add()
            try cluster.start(learner)
            try learner.waitReady()
            // It is a voter: three of four suffice.
            try waitUntil("it votes") {
                let list = try learner.client().request("GET", "/v2/members").json["members"]
                return (list as? [[String: Any]])?.contains {
                    $0["id"] as? String == learner.id && $0["name"] as? String == learner.name
                } ?? false
            }
            try cluster.remove(old)
            old.killNine()
        }
        let present = cluster.members.filter { $0 !== sleeper }
        #expect(present.count == 2)
        // The leader may have been removed a moment ago.
        try waitUntil("a write without them") {
            try present[0].client().request("PUT", "/v2/keys/late", form: "value=1").status < 300
        }
        // With the flags of its first start.
        sleeper.process = try KvdProcess(
            arguments: try #require(sleeper.process).arguments, clientPort: sleeper.clientPort,
            logPath: sleeper.logPath)
        try #require(sleeper.process).waitForLog("with the present members and itself in")
        func term(_ member: GrowingCluster.Member) throws -> Int {
            try #require(
                try member.client().request("GET", "/v2/status").json["term"] as? Int)
        }
        try waitUntil("elections that nobody answers") {
            let log = sleeper.process?.log ?? ""
            return knowsKvds
                ? log.components(separatedBy: "became pre-candidate").count > 3
                : try term(sleeper) > term(present[0]) + 3
        }
        sleeper.killNine()
        try cluster.start(sleeper, isExisting: false)
        try waitUntil("what it missed; its log:\n\(sleeper.process?.log ?? "")") {
            try sleeper.client().request("GET", "/v2/keys/late").status == 200
        }
        try sleeper.waitReady()
        try waitUntil("it knows what the new ones are") {
            try sleeper.client().request("GET", "/metrics").text
                .contains("\nkvd_raft_all_members_are_kvd 1\n")
        }
    }

    @Test func flagsThatDoNotMatchTheClusterAreRefused() throws {
        let cluster = try GrowingCluster(size: 1)
        let stranger = try cluster.makeMember()
        // The member has not been added yet.
        try cluster.start(stranger, waits: false)
        #expect(stranger.process?.wait() == 1)
        var log = try #require(stranger.process).log
        #expect(log.contains("etcdmain: error validating peerURLs"), "\(log)")
        #expect(log.contains("member count is unequal"), "\(log)")
        #expect(log.contains("Set --initial-cluster to the value that"), "\(log)")
        // The member was added with another URL.
        try cluster.add(stranger, peerURL: "http://127.0.0.1:1")
        try cluster.start(stranger, waits: false)
        #expect(stranger.process?.wait() == 1)
        log = try #require(stranger.process).log
        #expect(log.contains("unmatched member while checking PeerURLs"), "\(log)")
    }

    @Test func nobodyAnswers() throws {
        let cluster = try GrowingCluster(size: 1)
        let second = try cluster.makeMember()
        cluster.members[0].killNine()
        try cluster.start(second, waits: false)
        #expect(second.process?.wait() == 1)
        let log = try #require(second.process).log
        #expect(
            log.contains(
                "W | etcdserver: could not get cluster response from \(cluster.members[0].peerURL)")
        )
        #expect(
            log.contains(
                "C | etcdmain: cannot fetch cluster info from peer urls: could not retrieve "
                    + "cluster "
                    + "information from the given urls"), "\(log)")
    }

    @Test func aMemberThatLostItsDataDoesNotComeBackUnderItsID() throws {
        let cluster = try GrowingCluster(size: 3)
        _ = try waitForMember(named: "m3", on: cluster.members[0])
        let victim = cluster.members[2]
        victim.killNine()
        try FileManager.default.removeItem(atPath: victim.dataDirectory)
        for isExisting in [false, true] {
            try cluster.start(victim, isExisting: isExisting, waits: false)
            #expect(victim.process?.wait() == 1)
            let log = try #require(victim.process).log
            #expect(log.contains("has already been bootstrapped"), "\(log)")
            #expect(log.contains("DELETE /v2/members/"), "\(log)")
        }
    }

    @Test func aMemberThatNeverStartedIsRemoved() throws {
        let cluster = try GrowingCluster(size: 3)
        let fourth = try cluster.add()
        try cluster.remove(fourth)
        let put = try cluster.members[0].client().request("PUT", "/v2/keys/a", form: "value=1")
        #expect(put.status == 201)
        let list = try cluster.members[0].client().request("GET", "/v2/members").text
        #expect(!list.contains(fourth.id))
    }

    @Test func aMemberRemovedWhileItWasDownEndsWhenItComesBack() throws {
        let cluster = try GrowingCluster(size: 3)
        let victim = cluster.members[2]
        victim.id = try #require(
            waitForMember(named: "m3", on: cluster.members[0])["id"] as? String)
        victim.killNine()
        try cluster.remove(victim)
        try cluster.start(victim, isExisting: false, waits: false)
        #expect(victim.process?.wait() == 0)
        let log = try #require(victim.process).log
        #expect(
            log.contains(
                "etcdserver: the member has been permanently removed from the cluster"), "\(log)")
        #expect(log.contains("etcdserver: the data-dir used by this member must be removed."))
        // The member is added again, with a new id and an empty data dir.
        try FileManager.default.removeItem(atPath: victim.dataDirectory)
        let old = victim.id
        try cluster.add(victim, peerURL: victim.peerURL)
        #expect(victim.id != old)
        try cluster.start(victim)
        try victim.waitReady()
        #expect(
            try waitForMember(named: "m3", on: cluster.members[1])["id"] as? String == victim.id)
    }

    @Test func aDeadMemberIsReplacedUnderLoadAndNoWriteIsLost() throws {
        let cluster = try GrowingCluster(size: 3)
        let dead = cluster.members[1]
        dead.id = try #require(waitForMember(named: "m2", on: cluster.members[0])["id"] as? String)
        let writes = AcknowledgedWrites()
        let survivors = [cluster.members[0], cluster.members[2]]
        let first = writes.start(round: 0, ports: cluster.members.map(\.setup.clientPort))
        try waitUntil("load") { writes.count > 100 }
        dead.killNine()
        // Writers on the killed member end. Others may fail because of the election.
        let second = writes.start(round: 1, ports: survivors.map(\.setup.clientPort))
        try cluster.remove(dead)
        let learner = try cluster.add()
        try cluster.start(learner)
        try learner.waitReady()
        let third = writes.start(
            round: 2, ports: (survivors + [learner]).map(\.setup.clientPort))
        try waitUntil("load on the new cluster") { writes.of(round: 2).count > 100 }
        // Another member is lost. The learner's vote and log count.
        survivors[0].killNine()
        writes.stop()
        for group in [first, second, third] { group.wait() }
        writes.resume()
        try learner.waitReady()
        for round in 0...2 {
            let missing = try writes.missing(round: round, port: learner.clientPort)
            #expect(missing.isEmpty, "round \(round): \(missing.prefix(3))")
        }
    }

    private func waitForMember(
        named name: String, on member: GrowingCluster.Member
    ) throws -> [String: Any] {
        try waitFor("a member named \(name)") {
            let list = try member.client().request("GET", "/v2/members").json["members"]
            return (list as? [[String: Any]])?.first { $0["name"] as? String == name }
        }
    }
}

/// A cluster to which members are added, and from which they are removed.
final class GrowingCluster {
    @dynamicMemberLookup final class Member {
        let setup: MemberSetup
        /// The id of a member that was added through the API.
        var id = ""
        var process: KvdProcess?

        init(_ setup: MemberSetup) { self.setup = setup }

        subscript<Value>(dynamicMember path: KeyPath<MemberSetup, Value>) -> Value {
            setup[keyPath: path]
        }

        func client() throws -> HTTPConnection { try HTTPConnection(port: setup.clientPort) }

        func waitReady() throws {
            guard let process else { throw HarnessError("\(setup.name) is down") }
            try process.waitReady()
        }

        func killNine() {
            process?.stop(SIGKILL)
        }
    }

    private let folder: TemporaryDirectory
    private let extra: [String]
    private var count = 0
    /// The members that this value has added.
    private(set) var members: [Member] = []

    /// A running member would write into the folder while it is deleted.
    deinit { for member in members { member.killNine() } }

    /// Starts the first members, and waits until they are ready.
    init(
        size: Int, extra: [String] = MemberSetup.fastTiming
    ) throws {
        folder = try TemporaryDirectory()
        self.extra = extra
        members = try (0..<size).map { _ in try makeMember() }
        for member in members { try start(member, isExisting: false) }
        for member in members { try member.waitReady() }
    }

    /// Prepares a process that is no member yet.
    func makeMember() throws -> Member {
        count += 1
        return Member(try MemberSetup("m\(count)", in: folder))
    }

    /// Adds a new member through the API, without starting it.
    func add() throws -> Member {
        let member = try makeMember()
        try add(member, peerURL: member.peerURL)
        return member
    }

    func add(_ member: Member, peerURL: String) throws {
        let added = try waitFor("\(member.name) is added") { () -> HTTPResponse? in
            let response = try anyRunning().client().json(
                "POST", "/v2/members", #"{"peerURLs":["\#(peerURL)"]}"#)
            return response.status == 201 ? response : nil
        }
        member.id = try #require(added.json["id"] as? String, "\(added.text)")
        members.append(member)
    }

    func remove(_ member: Member) throws {
        let asked = try anyRunning(but: member)
        try waitUntil("\(member.name) is removed") {
            let status = try asked.client().json("DELETE", "/v2/members/\(member.id)", "").status
            return status == 204 || status == 410
        }
        members.removeAll { $0 === member }
    }

    private func anyRunning(but other: Member? = nil) throws -> Member {
        let found = members.first { $0 !== other && $0.process?.isRunning == true }
        guard let member = found else {
            throw HarnessError("no member runs")
        }
        return member
    }

    /// - Parameter waits: whether to wait until its ports are open.
    func start(_ member: Member, isExisting: Bool = true, waits: Bool = true) throws {
        var named = members.map(\.setup)
        if !members.contains(where: { $0 === member }) { named.append(member.setup) }
        member.process = try member.setup.start(
            isExisting ? .existing(named) : .new(named), adding: extra)
        if waits { try member.process?.waitForLog("listening for client requests") }
    }
}
