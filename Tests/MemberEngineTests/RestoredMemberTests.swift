import Logging
import MemberEngine
import RaftModel
import StateMachine
import Testing
import V2Store

/// The members of a new cluster are restored from different backups.
@Suite struct RestoredMemberTests {
    private let cluster = EngineCluster(size: 3) { $0.serverLog.logLevel = .critical }

    /// Stops all members, and gives each a backup in which `/k` has its value.
    ///
    /// - Parameter ahead: the further entries in the last member's backup.
    private func restore(_ values: [String], ahead: UInt64 = 0) throws {
        for (i, value) in values.enumerated() {
            let state = MemberState()
            for entry in cluster.members[i].entries {
                _ = state.apply(entry, monotonic: 0, wall: 0)
            }
            try Array("/1/k".utf8).withUnsafeBytes { path in
                try Array(value.utf8).withUnsafeBytes { value in
                    _ = try state.v2Store.set(path, Update(value: value), now: 0)
                }
            }
            var image = state.image()
            if i == 2 { image.index += ahead }
            cluster.crash(i)
            cluster.members[i].restore(image)
        }
    }

    private func start(_ members: Int...) {
        for i in members { cluster.restart(i) }
        cluster.tick(times: 80)
    }

    private var answers: [String?] {
        (0..<3).filter { cluster.members[$0].isRunning && cluster[$0].isReadable }
            .map { cluster.value(of: "/k", on: $0) }
    }

    @Test func anOddMemberThatStartsLastGetsTheStateOfTheOthers() throws {
        try restore(["a", "a", "b"])
        start(0, 1)
        start(2)
        #expect(answers == ["a", "a", "a"])
    }

    @Test func withoutAMajorityAllGetTheStateOfTheLeader() throws {
        try restore(["a", "b", "c"])
        start(0, 1)
        let value = cluster.value(of: "/k", on: try #require(cluster.leader))
        #expect(answers == [value, value])
        start(2)
        #expect(answers == [value, value, value])
    }

    @Test(arguments: [1, 1000] as [UInt64])
    func aMemberThatIsAheadOfItsClusterStops(ahead: UInt64) throws {
        try restore(["a", "a", "b"], ahead: ahead)
        start(0, 1)
        start(2)
        let leader = cluster.ids[try #require(cluster.leader)]
        #expect(cluster.members[2].stop == .otherHistory(leader: leader, index: 3 + ahead))
    }
}
