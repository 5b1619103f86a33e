import Cluster
import Testing
import V3Model
import V3Store

@testable import StateMachine

/// Entries of etcd's log on which its releases differ.
@Suite struct EtcdReleaseTests {
    private func view(after commands: V3Command...) throws -> V3View {
        let store = RevisionStore()
        for command in commands { _ = try store.apply(command) }
        return V3View(keys: store.view, users: Disputed.users, skipsThrough: 1)
    }

    /// Returns the command that is applied in place of the user's, and the doubts about it.
    private func translate(
        _ command: V3Command, by caller: Caller = Disputed.user, in view: V3View, minor: Int = 5,
        hasPeers: Bool = false
    ) -> (entry: V3Entry?, doubts: [EtcdDoubt.Kind]) {
        var replay = EtcdReplay(StateOptions())
        let entry = replay.translate(
            V3Entry(command, by: caller), at: 2, in: view, version: SemanticVersion(3, minor),
            hasPeers: hasPeers)
        return (try? entry.get(), replay.takeDoubts().map(\.kind))
    }

    private func expectRefusal(_ command: V3Command, in view: V3View, _ kind: EtcdDoubt.Kind) {
        let (entry, doubts) = translate(command, in: view)
        #expect(entry == nil && doubts == [kind])
    }

    @Test func anEntryOfSeveralTurnsIsReportedOnce() throws {
        var replay = EtcdReplay(StateOptions())
        let txn = TxnRequest(success: [
            .range(RangeRequest(key: [1], revision: 99)), .put(PutRequest(key: [1])),
        ])
        let entry = V3Entry(.txn(txn), by: Disputed.user)
        var doubts: [EtcdDoubt.Kind] = []
        for _ in 0..<3 {
            let result = replay.translate(
                entry, at: 2, in: try view(), version: SemanticVersion(3, 5), hasPeers: true)
            #expect(
                try result.get().command == .txn(TxnRequest(success: [.empty, txn.success[1]])))
            doubts += replay.takeDoubts().map(\.kind)
        }
        #expect(doubts == [.failingRange])
    }

    @Test func rightsThatOnlySomeReleasesCheckAreCheckedAndReported() throws {
        let withOldValue = TxnRequest(success: [.put(PutRequest(key: [3], prevKv: true))])
        expectRefusal(Disputed.nested(2), in: try view(), .rightsInTransaction)
        expectRefusal(.txn(withOldValue), in: try view(), .rightsInTransaction)
        #expect(translate(Disputed.nested(1), in: try view()).entry != nil)
        #expect(translate(Disputed.nested(2), in: try view(), minor: 7).doubts == [])
        #expect(translate(.put(PutRequest(key: [2])), in: try view()).doubts == [])
    }

    @Test func entriesThatOnlySomeReleasesRefuseUnderAnAlarmAreRefused() throws {
        let full = try view(after: Disputed.noSpace)
        expectRefusal(Disputed.nested(1), in: full, .nestedPutWithoutSpace)
        expectRefusal(.deleteRange(DeleteRangeRequest(key: [2])), in: full, .rightsUnderAlarm)
    }

    @Test func aPermissionForAnEmptyRangeIsReported() {
        let permission = Permission(permType: .read, key: [2], rangeEnd: [1])
        let grant = AuthRoleGrantPermissionRequest(name: "r", perm: permission)
        expectRefusal(.auth(.roleGrantPermission(grant)), in: .off, .emptyPermission)
    }

    /// Only the member that has proposed the transaction reads its ranges.
    @Test(arguments: [false, true])
    func aFailingRangeRefusesOnlyTheWritesOfASingleMember(hasPeers: Bool) throws {
        for range in [RangeRequest(key: [1], revision: 9), RangeRequest(key: [2])] {
            let txn = TxnRequest(success: [.range(range), .put(PutRequest(key: [1]))])
            let (entry, doubts) = translate(.txn(txn), in: try view(), hasPeers: hasPeers)
            #expect(doubts == (hasPeers ? [.failingRange] : []))
            #expect(try state(after: entry, in: view()).keys.revision == (hasPeers ? 2 : 1))
        }
    }

    @Test func leasesFollowEtcdsRules() throws {
        let grant = translate(.leaseGrant(LeaseGrantRequest(ttl: 1, id: 7)), in: try view())
        let granted = state(after: grant.entry, in: try view())
        #expect(granted.keys.lease(7)?.ttl == 2)
        let end = translate(.leaseRevoke(LeaseRevokeRequest(id: 7)), by: Caller(), in: granted)
        #expect(state(after: end.entry, in: granted).keys.lease(7) == nil, "it needs no user")
    }

    private func state(after entry: V3Entry?, in view: V3View) -> V3View {
        let state = V3State()
        var budget = Int.max
        state.restore(view)
        if let entry { _ = state.apply(entry, index: 2, budget: &budget) }
        return state.view
    }
}
