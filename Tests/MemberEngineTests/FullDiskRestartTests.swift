import MemberEngine
import Testing

/// A member restarts on a disk that has no space even for its vote.
@Suite struct FullDiskRestartTests {
    @Test(arguments: [1, 3]) func onlyASoleVoterServesItsLastWrite(size: Int) throws {
        let (cluster, member) = try EngineCluster.started(size: size)
        let (commit, term) = (cluster[member].commitIndex, cluster[member].term)
        _ = cluster.put("/a", "v", on: member)
        cluster.settle()
        for i in 0..<size {
            cluster.crash(i)
            cluster.setCommit(of: i, to: commit)
            cluster.stalledDisks.insert(i)
        }
        for i in 0..<size {
            cluster.restart(i)
            cluster[i].diskBecame(full: true)
        }
        cluster.tick(times: 100)
        #expect(cluster[member].term <= term + 1)
        #expect(cluster[member].isReadable == (size == 1))
        #expect(cluster.value(of: "/a", on: member) == (size == 1 ? "v" : nil))
        cluster.stalledDisks = []
        #expect(cluster.tick(until: { cluster.leader != nil }))
    }
}
