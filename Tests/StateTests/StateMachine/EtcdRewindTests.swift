import RaftModel
import StateMachine
import Testing
import V3Model
import V3Store

/// The database's index is 2, and it has the effects of the later entries.
@Suite struct EtcdRewindTests {
    private static let put = V3Command.put(PutRequest(key: [1]))
    private static let grant = V3Command.leaseGrant(LeaseGrantRequest(ttl: 60, id: 5))
    private static let leasedPut = V3Command.put(PutRequest(key: [1], lease: 5))

    private static func alarm(_ action: AlarmRequest.Action) -> V3Command {
        .alarm(AlarmRequest(action: action, memberID: 7, alarm: .noSpace))
    }

    private func rewind(
        _ log: [UInt64: V3Command], database: V3Command...
    ) throws -> (keys: RevisionView, doubts: [EtcdDoubt]) {
        let store = RevisionStore()
        for command in database { _ = try store.apply(command) }
        var rewind = EtcdRewind(databaseIndex: 2)
        for (index, command) in log.sorted(by: { $0.key < $1.key }) {
            let data = Proposal(.v3(V3Entry(command))).entryData(id: index)
            _ = rewind.read(Entry(term: 1, index: index, data: data))
        }
        return rewind.rewind(store.view)
    }

    @Test(arguments: [AlarmRequest.Action.activate, .deactivate])
    func theEarlierLogTellsWhetherTheAlarmStood(earlier: AlarmRequest.Action) throws {
        let found = try rewind([2: Self.alarm(earlier), 3: Self.put, 4: Self.alarm(.deactivate)])
        #expect(found.keys.hasAlarm(.noSpace) == (earlier == .activate) && found.doubts.isEmpty)
    }

    /// A leader's snapshot has replaced entry 2.
    @Test func withoutTheEarlierLogTheAlarmStoodAndTheStartSaysSo() throws {
        let disarm = Self.alarm(.deactivate)
        let found = try rewind([1: disarm, 3: Self.put, 4: disarm])
        #expect(found.keys.hasAlarm(.noSpace) && found.doubts.map(\.index) == [3])
        #expect(found.doubts.first?.description.contains("A clean stop") == true)
    }

    @Test func aCompactionBeforeTheDisarmingLeavesNoDoubt() throws {
        let compaction = V3Command.compaction(CompactionRequest())
        let found = try rewind([3: compaction, 4: Self.alarm(.deactivate), 5: Self.put])
        #expect(found.keys.alarms.isEmpty && found.doubts.isEmpty)
    }

    @Test func aLeaseIsTakenBackUnlessItWasThereBefore() throws {
        let later: [UInt64: V3Command] = [3: Self.leasedPut, 4: Self.grant]
        let unknown = try rewind(later, database: Self.grant)
        #expect(unknown.keys.leaseCount == 0 && unknown.doubts.map(\.kind) == [.beforeGrant])
        let granted = try rewind(later.merging([2: Self.grant]) { $1 }, database: Self.grant)
        #expect(granted.keys.leaseCount == 1 && granted.doubts.isEmpty)
        #expect(try rewind(later, database: Self.grant, Self.leasedPut).keys.keyCount == 1)
    }
}
