import MemberEngine
import RaftModel
import StateMachine
import Testing
import V3Model
import V3Store

/// Deletions of many v3 keys. A turn removes at most 20.
@Suite struct LongDeletionTests {
    private static let keyCount: UInt8 = 200
    private static let commands: [V3Command] = [
        .deleteRange(DeleteRangeRequest(key: [1], rangeEnd: [2], prevKv: true)),
        .leaseRevoke(LeaseRevokeRequest(id: 7)),
        .txn(
            TxnRequest(success: [
                .range(RangeRequest(key: [1], rangeEnd: [3])),
                .txn(TxnRequest(success: [.deleteRange(.init(key: [1], rangeEnd: [2]))])),
                .range(RangeRequest(key: [1], rangeEnd: [3])),
            ])),
    ]

    private func filled() throws -> (EngineCluster, leader: Int) {
        let (cluster, leader) = try EngineCluster.withV3 { $0.expiryStepCount = 10 }
        cluster.grant(7, ttl: 600, on: leader)
        for number in 0..<Self.keyCount {
            _ = cluster.submit(.put(PutRequest(key: [1, number], lease: 7)), on: leader)
        }
        cluster.run(.put(PutRequest(key: [2])), on: leader)
        cluster.tick()
        return (cluster, leader)
    }

    /// Runs far more turns than a deletion needs, and returns how many were within an entry.
    private func finish(_ cluster: EngineCluster, on i: Int, afterEachTurn: () -> Void = {}) -> Int
    {
        var count = 0
        for _ in 0..<500 {
            cluster.step()
            if cluster[i].state.isWithinEntry { count += 1 }
            afterEachTurn()
        }
        return count
    }

    @Test(arguments: commands)
    func itTakesSeveralTurnsAndEqualsOneStep(command: V3Command) throws {
        let (cluster, leader) = try filled()
        let atOnce = RevisionStore()
        atOnce.restore(cluster.keys(on: leader))
        let (hashBefore, expected) = (atOnce.view.contentHash, try atOnce.apply(command))

        let ticket = cluster.submit(command, on: leader)
        let turnsCount = finish(cluster, on: leader) {
            for i in cluster.members.indices {
                #expect(
                    [hashBefore, atOnce.view.contentHash].contains(cluster.keys(on: i).contentHash))
            }
        }
        #expect(turnsCount >= 9)
        guard case .applied(let result, _)? = cluster.answer(ticket, on: leader) else {
            Issue.record("no answer")
            return
        }
        #expect(result.v3Result == .success(expected))
        cluster.tick()
        for i in cluster.members.indices {
            _ = finish(cluster, on: i)
            #expect(cluster.keys(on: i).contentHash == atOnce.view.contentHash)
        }
    }

    @Test(arguments: commands)
    func aLaterWriteWaitsForIt(command: V3Command) throws {
        let (cluster, leader) = try filled()
        _ = cluster.submit(command, on: leader)
        _ = cluster.submit(.put(PutRequest(key: [1, Self.keyCount - 1])), on: leader)
        _ = finish(cluster, on: leader)
        #expect(cluster.keys(on: leader).keyCount == 2)
        #expect(cluster.keys(on: leader).find([1, Self.keyCount - 1])?.version == 1)
    }

    @Test func comparesOverRangesTakeSeveralTurns() throws {
        let (cluster, leader) = try filled()
        let exists = Compare(result: .greater, key: [1], operand: .version(0), rangeEnd: [2])
        let request = TxnRequest(
            compare: Array(repeating: exists, count: 20), success: [.put(PutRequest(key: [3]))])
        _ = cluster.submit(.txn(request), on: leader)
        #expect(finish(cluster, on: leader) >= 9)
        #expect(cluster.keys(on: leader).find([3]) != nil)
    }

    /// Each put has a few bytes in the log, and copies a large value.
    @Test func putsThatKeepTheirValueShareTheTurn() throws {
        let (cluster, leader) = try filled()
        let value = [UInt8](repeating: 1, count: 64 << 10)
        cluster.run(.put(PutRequest(key: [3], value: value)), on: leader)
        for _ in 0..<10 { _ = cluster.submit(.put(.init(key: [3], ignoreValue: true)), on: leader) }
        var versions: Set<Int64?> = []
        _ = finish(cluster, on: leader) {
            versions.insert(cluster.keys(on: leader).find([3])?.version)
        }
        #expect(versions.isSuperset(of: (2...11).map { $0 }))
    }

    /// Each grant has a few bytes in the log, and sorts all permissions of its role.
    @Test func grantsToALargeRoleShareTheTurn() throws {
        let (cluster, leader) = try filled()
        func grant(_ number: UInt8) -> V3Command {
            let permission = Permission(permType: .read, key: [number], rangeEnd: [])
            return .auth(.roleGrantPermission(.init(name: "r", perm: permission)))
        }
        cluster.run(.auth(.roleAdd(.init(name: "r"))), on: leader)
        for number in 1...30 as ClosedRange<UInt8> { cluster.run(grant(number), on: leader) }
        for number in 31...40 as ClosedRange<UInt8> {
            _ = cluster.submit(grant(number), on: leader)
        }
        var revisions: Set<UInt64> = []
        _ = finish(cluster, on: leader) {
            revisions.insert(cluster[leader].state.v3.view.users.revision)
        }
        #expect(revisions.count >= 10)
    }

    /// Keepalives wait for it, and a stream does not read more than a thousand of them.
    @Test func itsTimeDoesNotCountAgainstLeases() throws {
        let (cluster, leader) = try filled()
        cluster.grant(8, ttl: 2, on: leader)
        _ = cluster.submit(Self.commands[0], on: leader)
        let start = cluster.monotonic
        _ = finish(cluster, on: leader) {
            guard cluster[leader].state.isWithinEntry else { return }
            cluster.monotonic += 400_000_000
            cluster.members[leader].tick()
        }
        try #require(cluster.monotonic - start > 3_000_000_000)
        cluster.tick()
        #expect(cluster.hasLease(8, on: leader))
        #expect(cluster.ticksUntilEnd(of: 8, on: leader) <= 20)
    }

    /// The event loop reads its sockets only when no task is due.
    @Test func noTurnIsDueDirectlyAfterAnother() throws {
        let (cluster, leader) = try filled()
        _ = cluster.submit(Self.commands[0], on: leader)
        for _ in 0..<20 where !cluster[leader].state.isWithinEntry { cluster.step() }
        let member = cluster.members[leader]
        member.timesShortWaits = true
        for _ in 0..<3 {
            cluster.monotonic += 3_000_000
            _ = member.turn(isStalled: false)
        }
        try #require(cluster[leader].state.isWithinEntry && member.isIdle)
        member.fireTimers()
        #expect(member.isIdle)
        cluster.monotonic += 100_000
        member.fireTimers()
        #expect(!member.isIdle)
    }

    @Test func aSnapshotEndsIt() throws {
        let (cluster, leader) = try filled()
        let state = MemberState()
        let image = cluster[leader].state.image()
        func apply(_ command: V3Command) {
            let data = Proposal(.v3(V3Entry(command))).entryData(id: 1)
            _ = state.apply(.init(index: image.index + 1, data: data), monotonic: 0, wall: 0)
        }
        state.restore(image, monotonic: 0)
        state.removalBudget = 5
        apply(Self.commands[0])
        try #require(state.isWithinEntry)
        state.restore(image, monotonic: 0)
        state.removalBudget = .max
        apply(.put(PutRequest(key: [3])))
        #expect(state.v3.view.keys.keyCount == Int(Self.keyCount) + 2)
    }
}
