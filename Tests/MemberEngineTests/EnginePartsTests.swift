import Cluster
import RaftModel
import StateMachine
import Testing

@testable import MemberEngine

private let configuration = EngineConfiguration(
    member: MemberID(1), cluster: ClusterID(1),
    attributes: MemberAttributes(name: "m", clientURLs: []), electionTicks: 10,
    heartbeatInterval: .milliseconds(100), seed: 1)
private let timeouts = Timeouts(configuration)

private func ticket(_ n: UInt32) -> Ticket { Ticket(connection: 1, request: n) }

@Suite struct ProposalsTests {
    private var proposals = Proposals(configuration, wall: 0)

    @Test mutating func aTimeoutReturnsAnOwnerOnceAndDropsItsCommand() {
        proposals.add(.barrier, owner: .client(ticket(1)), now: 0)
        proposals.add(.barrier, owner: .client(ticket(2)), now: 5)
        #expect(proposals.removeExpired(now: timeouts.request - 1).isEmpty)
        #expect(proposals.removeExpired(now: timeouts.request) == [.client(ticket(1))])
        #expect(proposals.queuedCount == 1)
        #expect(proposals.removeAll() == [.client(ticket(2))])
        #expect(proposals.pendingCount == 0 && proposals.queuedCount == 0)
    }

    @Test mutating func removingTheQueueKeepsOwnersOfOtherEntries() {
        let id = proposals.nextID(for: .publication, now: 0)
        proposals.add(.barrier, owner: .client(ticket(1)), now: 0)
        #expect(proposals.removeQueued() == [.client(ticket(1))])
        #expect(proposals.applied(id)?.owner == .publication)
        #expect(proposals.applied(id) == nil)
    }
}

@Suite struct ReadsTests {
    @Test(arguments: [(5 as UInt64?, Refusal.behind(wanted: 9, at: 5)), (nil, .timedOut)])
    func aDelayedReadTimesOutWithItsCause(storeIndex: UInt64?, cause: Refusal) {
        var reads = Reads(configuration, wall: 0)
        #expect(reads.delay(ticket(1), until: 9, now: 0) == nil)
        let expired = reads.removeExpired(
            now: timeouts.request, cause: .timedOutLeaderLost, storeIndex: storeIndex)
        #expect(expired.map(\.1) == [cause])
        #expect(!reads.hasDelayed)
    }
}

@Suite struct SnapshotsTests {
    private var snapshots = Snapshots(configuration, index: 5, stateBytes: 0)

    private mutating func begin(_ applied: UInt64) -> Bool {
        snapshots.begin(applied: applied, now: 0)
    }

    @Test mutating func oneSnapshotIsSavedAtATime() {
        _ = snapshots.want(applied: 6, always: false)
        let first = begin(6)
        _ = snapshots.want(applied: 7, always: false)
        let whileSaving = begin(7)
        _ = snapshots.saved(index: 6, stateBytes: 1)
        #expect([first, whileSaving, begin(7)] == [true, false, true])
        #expect(snapshots.index == 6)
    }

    @Test mutating func aFailedReadBackIsRepeatedAtOnceButOnlyOnce() {
        _ = snapshots.want(applied: 6, always: false)
        var begun: [Bool] = []
        for _ in 0..<3 {
            begun.append(begin(6))
            snapshots.failed(index: 6, isReadBack: true, now: 0)
        }
        #expect(begun == [true, true, false])
    }
}

@Suite struct LeaderClockTests {
    @Test func syncsAreFrequentOnlyWhileTheyAreNeeded() {
        var (leader, clock) = (LeaderClock(configuration, now: 0), ClusterClock())
        #expect(leader.isSyncUrgent(term: 2, applied: 0))
        _ = leader.sync(
            &clock, term: 2, voters: [MemberID(1)], areVotersChanging: false, now: 0, wall: 1)
        #expect(!leader.isSyncUrgent(term: 2, applied: 0))
        #expect(!leader.isSyncDue(isNeeded: false, isIdle: true, now: Timeouts.sync))
        #expect(leader.isSyncDue(isNeeded: true, isIdle: true, now: Timeouts.sync))
        #expect(!leader.isSyncDue(isNeeded: false, isIdle: false, now: Timeouts.sync))
        #expect(leader.isSyncDue(isNeeded: false, isIdle: false, now: Timeouts.idleSync))
        #expect(!leader.isSyncDue(isNeeded: false, isIdle: true, now: Timeouts.idleSync))
        leader.sawClient(now: 0)
        #expect(leader.isSyncDue(isNeeded: false, isIdle: true, now: Timeouts.sync))
    }
}
