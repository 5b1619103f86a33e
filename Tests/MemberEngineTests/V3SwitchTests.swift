import MemberEngine
import RaftModel
import StateMachine
import Testing
import V3Model
import V3Store

@Suite struct V3SwitchTests {
    private func propose(
        _ command: Proposal.Command, on i: Int, _ cluster: EngineCluster
    ) throws -> Outcome {
        let ticket = cluster.nextTicket()
        cluster[i].propose(Proposal(command), ticket: ticket)
        _ = cluster.tick(until: { cluster.answer(ticket, on: i) != nil })
        return try #require(cluster.answer(ticket, on: i))
    }

    @Test func anOlderMemberKeepsItOffAndIsNamed() throws {
        let (cluster, leader) = try EngineCluster.started(size: 3)
        let old = (leader + 1) % 3
        cluster[leader].setSupportsV3(cluster.ids[old], false)
        let refusal = try propose(.v3Switch, on: leader, cluster).refusal
        #expect(refusal == .memberLacksV3("\(cluster.ids[old]) (m\(old + 1))"))
        #expect(!cluster[leader].state.v3.isOn)
        cluster[leader].setSupportsV3(cluster.ids[old], true)
        #expect(try propose(.v3Switch, on: leader, cluster).isReadable)
        #expect(cluster.tick(until: { cluster[old].state.v3.isOn }))
    }

    @Test func aNameThatIsNotUTF8WaitsForEveryMember() throws {
        let (cluster, leader) = try EngineCluster.started(size: 3)
        try #require(try propose(.v3Switch, on: leader, cluster).isReadable)
        func addRole(_ name: [UInt8]) throws -> Refusal? {
            let command = AuthCommand.roleAdd(.init(name: String(exactBytes: name)))
            let entry = V3Entry(.auth(command), by: .member)
            return try propose(.v3(entry), on: leader, cluster).refusal
        }
        let others = cluster.ids.filter { $0 != cluster.ids[leader] }
        cluster[leader].setSupportsV3(others[0], true, byteNames: true)
        #expect(try addRole([0x61]) == nil)
        #expect(try addRole([0xff]) == .memberLacksByteNames(others[1]))
        cluster[leader].setSupportsV3(others[1], true, byteNames: true)
        #expect(try addRole([0xff]) == nil)
    }

    @Test func aMemberThatWasAwayGetsTheKeysBySnapshot() throws {
        let (cluster, leader) = try EngineCluster.started(size: 3) {
            ($0.snapshotEntryCount, $0.catchUpEntries, $0.trimLogBytes) = (10, 1, 1)
        }
        let away = (leader + 1) % 3
        _ = try propose(.v3Switch, on: leader, cluster)
        cluster.crash(away)
        for number in 1...40 as ClosedRange<UInt8> {
            _ = try propose(.v3(V3Entry(.put(PutRequest(key: [number])))), on: leader, cluster)
        }
        cluster.restart(away)
        #expect(cluster.tick(until: { cluster[away].appliedIndex == cluster[leader].appliedIndex }))
        #expect(cluster[away].state.v3.view.keys.keyCount == 40)
        #expect(cluster[away].state.contentHash == cluster[leader].state.contentHash)
    }
}
