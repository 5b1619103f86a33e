import MemberEngine
import Raft
import RaftModel
import TestTraits
import Testing

/// A faulty member does not disturb the others with elections.
@Suite struct FaultyMemberTests {
    enum Trouble: String, CaseIterable, Sendable {
        /// Receives nothing, but its vote requests reach the others.
        case deaf
        /// Receives everything, but its messages get lost.
        case mute
        case cutOff
        /// Paused, as by SIGSTOP.
        case paused
        /// Its syncs do not end.
        case slowDisk
        /// Cut off and reconnected again and again.
        case flapping
    }

    struct Case: CustomTestStringConvertible, Sendable {
        var trouble: Trouble
        var hitsLeader: Bool
        /// The most new terms that are allowed.
        var termsMax: UInt64

        var testDescription: String {
            "\(trouble.rawValue) \(hitsLeader ? "leader" : "follower")"
        }
    }

    static let cases =
        Trouble.allCases.map { Case(trouble: $0, hitsLeader: false, termsMax: 0) } + [
            // The leader keeps its lease, because heartbeats do not wait for its disk.
            Case(trouble: .slowDisk, hitsLeader: true, termsMax: 0),
            // One election, and a second one if two members campaigned at once.
            Case(trouble: .deaf, hitsLeader: true, termsMax: 2),
            Case(trouble: .mute, hitsLeader: true, termsMax: 2),
            Case(trouble: .cutOff, hitsLeader: true, termsMax: 2),
            Case(trouble: .paused, hitsLeader: true, termsMax: 2),
        ]

    /// The fault lasts for thirty election timeouts.
    @Test(.long, arguments: cases, [3, 5]) func noStorm(_ one: Case, size: Int) throws {
        for seed in campaign(of: 4).map({ $0 + 1 }) {
            let cluster = EngineCluster(size: size) { $0.seed = $0.member.rawValue &* 7 &+ seed }
            try #require(cluster.tick(until: { cluster.leader != nil }))
            for _ in 0..<20 { cluster.tick() }
            let leader = try #require(cluster.leader)
            let term = cluster[leader].term
            let victim = one.hitsLeader ? leader : (leader + 1) % size
            let well = cluster.members.indices.filter { $0 != victim }
            for tick in 0..<300 {
                set(one.trouble, of: victim, tick, cluster)
                if tick % 10 == 0 { _ = cluster.put("/\(tick)", "v", on: well[0]) }
                cluster.tick()
            }
            set(nil, of: victim, 0, cluster)
            for _ in 0..<100 { cluster.tick() }
            let terms = cluster.members.indices.map { cluster[$0].term }
            #expect(terms.allSatisfy { $0 <= term + one.termsMax }, "\(terms) after \(term)")
            #expect(Set(terms).count == 1, "\(terms)")
            if !one.hitsLeader || one.termsMax == 0 { #expect(cluster.leader == leader) }
            // Every member has every write.
            for i in cluster.members.indices {
                #expect(cluster.value(of: "/290", on: i) == "v", "on \(i)")
            }
        }
    }

    private func set(_ trouble: Trouble?, of i: Int, _ tick: Int, _ cluster: EngineCluster) {
        cluster.deaf = trouble == .deaf ? [i] : []
        cluster.mute = trouble == .mute ? [i] : []
        cluster.paused = trouble == .paused ? [i] : []
        cluster.cutOff =
            trouble == .cutOff || trouble == .flapping && tick / 17 % 2 == 0 ? [i] : []
        // A leader's syncs take less than an election timeout. Those of others never end.
        let isStalled = cluster.leader != i || tick % 20 < 8
        cluster.stalledDisks = trouble == .slowDisk && isStalled ? [i] : []
    }

    /// One of the ticks is that of the quorum check, after which no member has answered yet.
    @Test(arguments: 0..<10) func aLeaderCanHandOverAtAnyTick(ticks: Int) throws {
        let (cluster, leader) = try EngineCluster.started()
        for _ in 0..<10 + ticks { cluster.tick() }
        cluster.deaf = [leader]
        cluster.tick()
        #expect(cluster[leader].handOverLeadership())
    }

    @Test func preVoteAndQuorumCheckAreOnByDefault() {
        #expect(Raft.Features.kvd.preVote && Raft.Features.kvd.checkQuorum)
        let configuration = Raft.Configuration(id: MemberID(1), electionTicks: 10, seed: 1)
        #expect(configuration.features == .kvd)
    }
}
