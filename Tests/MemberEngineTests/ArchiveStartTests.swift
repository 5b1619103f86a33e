import Cluster
import MemberEngine
import StateMachine
import Testing

@Suite struct ArchiveStartTests {
    /// A member serves before the first SYNC is applied.
    @Test func anArchiveWaitsForTheNameOfItsHistory() {
        let cluster = EngineCluster(size: 1)
        var hasServedUnnamed = false
        for _ in 0..<100 where !cluster[0].isCurrent {
            if cluster[0].standing == .caughtUp, cluster[0].isHealthy { hasServedUnnamed = true }
            if !cluster.step() { cluster.members[0].tick() }
        }
        #expect(hasServedUnnamed && cluster[0].isCurrent && cluster[0].state.history.name != nil)
    }

    @Test func aFollowerThatIsCutOffRecordsNoTimes() throws {
        let (cluster, leader) = try EngineCluster.started()
        let follower = (leader + 1) % 3
        cluster.tick(times: 20)
        #expect(cluster[leader].knowsCommitIndex && cluster[follower].knowsCommitIndex)
        cluster.cutOff = [follower]
        cluster.tick(times: 4)
        #expect(cluster[follower].isCurrent && !cluster[follower].knowsCommitIndex)
        #expect(cluster[leader].knowsCommitIndex)
    }

    @Test func aLeaderThatIsCutOffRecordsNoTimes() throws {
        let (cluster, leader) = try EngineCluster.started()
        cluster.tick(times: 20)
        cluster.cutOff = [leader]
        cluster.tick(times: 4)
        #expect(cluster[leader].isLeader && cluster[leader].isCurrent)
        #expect(!cluster[leader].knowsCommitIndex)
        cluster.cutOff = []
        cluster.tick()
        #expect(cluster[leader].knowsCommitIndex)
    }

    @Test func aSoleMemberRecordsTimes() throws {
        let (cluster, leader) = try EngineCluster.started(size: 1)
        cluster.tick(times: 20)
        #expect(cluster[leader].knowsCommitIndex)
    }
}
