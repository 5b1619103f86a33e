import ProcessSupport
import TestSupport
import Testing
import V3Model

@Suite struct ClusterServiceTests {
    private func members(_ client: OperatorClient) throws -> [MemberInfo] {
        let request = MemberListRequest(linearizable: true)
        return (try client.call("Cluster/MemberList", request) as MemberListResponse).members
    }

    private func addLearner(_ client: OperatorClient, port: Int) throws -> MemberInfo {
        let request = MemberAddRequest(peerURLs: ["http://127.0.0.1:\(port)"], isLearner: true)
        return (try client.call("Cluster/MemberAdd", request) as MemberAddResponse).member
    }

    /// Starts the member that has no name yet.
    ///
    /// - Parameter ports: for peers, and for clients.
    private func start(
        among members: [MemberInfo], of cluster: KvdCluster, ports: [Int]
    ) throws -> KvdProcess {
        let all = members.map { "\($0.name.isEmpty ? "new" : $0.name)=\($0.peerURLs[0])" }
        let flags = ["--initial-cluster", all.joined(separator: ",")]
        return try MemberSetup("new", in: cluster.folder, ports: [ports[1], ports[0]])
            .start(.otherFlags, adding: flags + ["--initial-cluster-state=existing"])
    }

    /// The leader promotes at a heartbeat, so the new member is a learner for up to 300 ms.
    @Test func aMemberThatIsAddedAsAVoterRefusesNothingAsALearner() throws {
        let (cluster, clients) = try KvdCluster.operated([
            "--heartbeat-interval", "300", "--election-timeout", "1500",
        ])
        try clients[0].grant(ttl: 60)
        let ports = try FreePorts.take(2)
        let request = MemberAddRequest(peerURLs: ["http://127.0.0.1:\(ports[0])"])
        let added: MemberAddResponse = try clients[0].call("Cluster/MemberAdd", request)
        let process = try start(among: added.members, of: cluster, ports: ports)
        defer { withExtendedLifetime(process) {} }
        try waitUntil("its port is open") { (try? OperatorClient(cluster, port: ports[1])) != nil }
        let client = try OperatorClient(cluster, port: ports[1])
        try waitUntil("a read as a voter") {
            let failure = try client.failure("KV/Range", RangeRequest(key: [1]))
            #expect(failure != .notForLearner)
            return failure == nil && cluster.members[0]?.log.contains("promoting it") == true
        }
    }

    /// The steps of `kubeadm join` and `kubeadm reset`.
    @Test func aLearnerWaitsForItsPromotion() throws {
        let (cluster, clients) = try KvdCluster.operated(size: 2)
        let follower = try #require(
            try clients.first { try $0.status().leader != $0.status().header.memberID })
        let ports = try FreePorts.take(3)
        let added = try addLearner(follower, port: ports[0])
        #expect(added.isLearner && added.name.isEmpty)
        #expect(throws: V3Error.tooManyLearners) { try addLearner(follower, port: ports[2]) }
        #expect(throws: V3Error.peerURLsExist) { try addLearner(follower, port: ports[0]) }
        let promotion = MemberPromoteRequest(id: added.id)
        #expect(try follower.failure("Cluster/MemberPromote", promotion) == .learnerNotReady)

        let process = try start(among: members(follower), of: cluster, ports: ports)
        defer { withExtendedLifetime(process) {} }
        try waitUntil("it has a name") { try members(follower).contains { $0.name == "new" } }
        let learner = try OperatorClient(cluster, port: ports[1])
        try waitUntil("it knows its role") { try learner.status().isLearner }
        #expect(try learner.failure("KV/Range", RangeRequest(key: [1], serializable: true)) == nil)
        #expect(try learner.failure("KV/Range", RangeRequest(key: [1])) == .notForLearner)
        #expect(try learner.failure("Lease/LeaseLeases") == .notForLearner)
        let ready = try HTTPConnection(port: ports[1]).request("GET", "/readyz")
        #expect(ready.status == 503 && ready.text.contains("[-]non_learner"))
        #expect(try members(follower).contains { $0.id == added.id && $0.isLearner })

        try waitUntil("it is promoted") {
            try follower.failure("Cluster/MemberPromote", promotion) == nil
        }
        #expect(try follower.failure("Cluster/MemberPromote", promotion) == .notLearner)
        try waitUntil("it votes") { try !learner.status().isLearner }
        let lost = try clients[0].status().header.memberID
        cluster.killNine(0)
        try waitUntil("the other two remove the first") {
            let failure = try learner.failure("Cluster/MemberRemove", MemberRemoveRequest(id: lost))
            return failure == nil || failure == .memberNotFound
        }
        #expect(try members(learner).map(\.name).sorted() == ["m2", "new"])
    }

    @Test func changesMembersAndRefusesAsEtcdDoes() throws {
        let (_, clients) = try KvdCluster.operated(["--max-learners", "2"])
        let (client, ports) = (clients[0], try FreePorts.take(4))
        let learners = try ports[..<2].map { try addLearner(client, port: $0) }
        let moved = ["http://127.0.0.1:\(ports[2])"]
        let update = MemberUpdateRequest(id: learners[0].id, peerURLs: moved)
        let updated: MemberListResponse = try client.call("Cluster/MemberUpdate", update)
        #expect(updated.members.contains { $0.peerURLs == moved && $0.isLearner })
        let removal = MemberRemoveRequest(id: learners[1].id)
        #expect(try client.failure("Cluster/MemberRemove", removal) == nil)
        #expect(try client.failure("Cluster/MemberRemove", removal) == .memberNotFound)
        #expect(
            try client.failure("Cluster/MemberPromote", MemberPromoteRequest(id: 1))
                == .memberNotFound)
        for urls in [[], ["localhost"]] {
            let request = MemberAddRequest(peerURLs: urls)
            #expect(try client.failure("Cluster/MemberAdd", request) == .invalidMemberURLs)
        }
        // A member that never starts costs no quorum.
        let request = MemberAddRequest(peerURLs: ["http://127.0.0.1:\(ports[3])"])
        let added: MemberAddResponse = try client.call("Cluster/MemberAdd", request)
        #expect(!added.member.isLearner && added.members.count == 3)
        #expect(try client.grant(ttl: 5).ttl == 5)
    }
}
