import Cluster
import MemberDriver
import MemberEngine
import RaftModel
import Testing

/// During a run of writes, a leader saves messages and writes, and delays them only briefly.
@Suite struct WriteRunTests {
    private let cluster: EngineCluster
    private let leader: Int
    private var followers: [Int] { [(leader + 1) % 3, (leader + 2) % 3] }

    init() throws {
        (cluster, leader) = try EngineCluster.started { $0.hold = HoldSettings() }
        // The followers have asked for the leader's time, which exempts them for a while.
        for _ in 0..<40 { cluster.tick() }
    }

    /// Returns the number of appends that the writes took.
    @discardableResult
    private func write(_ numbers: Range<Int>, on i: Int? = nil, pause: Int64 = 0) -> Int {
        var appends = 0
        cluster.isDelayed = {
            if $0.kind == .append { appends += 1 }
            return false
        }
        for number in numbers {
            cluster.monotonic += pause
            let ticket = cluster.put("/k", "\(number)", on: i ?? leader)
            cluster.settle()
            #expect(cluster.answer(ticket, on: i ?? leader)?.isApplied == true)
        }
        return appends
    }

    @Test func theCommitIndexTravelsWithTheNextEntry() {
        write(0..<20)
        #expect(write(20..<30) == 2 * 10)
        #expect(followers.map { cluster.value(of: "/k", on: $0) } == ["28", "28"])
        #expect(cluster.members[leader].hardState.commit == cluster[leader].appliedIndex - 1)

        cluster.monotonic += 2_000_000
        cluster.members[leader].fireTimers()
        cluster.settle()
        #expect(followers.map { cluster.value(of: "/k", on: $0) } == ["29", "29"])
        #expect(cluster.members[leader].hardState.commit == cluster[leader].appliedIndex)
    }

    @Test func writesWithPausesGoOutAtOnce() {
        #expect(write(0..<30, pause: 3_000_000) == 4 * 30)
        #expect(followers.map { cluster.value(of: "/k", on: $0) } == ["29", "29"])
    }

    @Test func aMemberThatIsAloneHoldsItsCommitIndexOverLongerPauses() throws {
        let (cluster, _) = try EngineCluster.started(size: 1) { $0.hold = HoldSettings() }
        for number in 0..<20 {
            cluster.monotonic += 10_000_000
            _ = cluster.put("/k", "\(number)", on: 0)
            cluster.settle()
        }
        #expect(cluster.members[0].hardState.commit == cluster[0].appliedIndex - 1)
        cluster.monotonic += 20_000_000
        cluster.members[0].fireTimers()
        cluster.settle()
        #expect(cluster.members[0].hardState.commit == cluster[0].appliedIndex)
    }

    @Test func aFollowerWithClientsDoesNotWait() {
        write(0..<30, on: followers[0])
        #expect(followers.map { cluster.value(of: "/k", on: $0) } == ["29", "28"])
        let read = cluster.readLinearizably(on: followers[1])
        cluster.settle()
        #expect(cluster.answer(read, on: followers[1]) != nil)
        #expect(cluster.value(of: "/k", on: followers[1]) == "29")
    }

    @Test func entriesThatComeDuringASyncShareAnAppend() {
        write(0..<20)
        let before = cluster[followers[0]].lastLogIndex
        cluster.stalledDisks = [leader]
        for number in 0..<5 {
            _ = cluster.put("/k", "\(number)", on: leader)
            cluster.settle()
        }
        #expect(cluster[followers[0]].lastLogIndex == before + 1)
        // A disk that stays slow does not hold the others up.
        cluster.monotonic += 2_000_000
        cluster.members[leader].fireTimers()
        cluster.settle()
        #expect(cluster[followers[0]].lastLogIndex == before + 5)
    }

    @Test func aStopWritesTheCommitIndex() {
        write(0..<20)
        cluster.members[leader].driver?.stop(nil)
        cluster.settle()
        #expect(cluster.members[leader].hardState.commit == cluster[leader].appliedIndex)
    }

    @Test func aSnapshotFollowsItsCommitIndexInTheLog() {
        write(0..<20)
        cluster[leader].wantSnapshot(always: true)
        cluster.settle()
        #expect(cluster[leader].snapshotIndex == cluster[leader].appliedIndex)
        #expect(cluster.members[leader].hardState.commit == cluster[leader].appliedIndex)
    }
}
