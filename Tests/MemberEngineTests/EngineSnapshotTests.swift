import Cluster
import RaftModel
import StateMachine
import Storage
import StorageIO
import Testing

@testable import MemberDriver
@testable import MemberEngine
@testable import V2Store

@Suite struct EngineSnapshotTests {
    private func started(
        size: Int, snapshotEvery: UInt64 = 20, verifyEvery: UInt64 = 0
    ) throws -> (EngineCluster, leader: Int) {
        try EngineCluster.started(size: size) {
            ($0.snapshotEntryCount, $0.verifyEntryCount) = (snapshotEvery, verifyEvery)
        }
    }

    private func startedWithShortLog() throws -> (EngineCluster, leader: Int) {
        try EngineCluster.started { ($0.snapshotEntryCount, $0.flow.cachedBytes) = (20, 1000) }
    }

    private func fill(_ cluster: EngineCluster, on i: Int, _ range: Range<Int>, bytes: Int = 50) {
        for number in range {
            _ = cluster.put("/k\(number)", String(repeating: "v", count: bytes), on: i)
            if number % 5 == 0 { cluster.settle() }
        }
        cluster.settle()
    }

    @Test func snapshotsAreTakenAndAMemberStartsFromThem() throws {
        let (cluster, leader) = try started(size: 1)
        fill(cluster, on: leader, 0..<200)
        let image = try #require(cluster.members[0].snapshot)
        #expect(image.index > 50)
        #expect(cluster[0].snapshotIndex == image.index)
        cluster.crash(0)
        cluster.restart(0)
        try #require(cluster.tick(until: { cluster.leader != nil }))
        #expect(cluster.value(of: "/k0", on: 0) != nil && cluster.value(of: "/k199", on: 0) != nil)
        #expect(cluster[0].membership.members.count == 1)
    }

    @Test func aFollowerFarBehindGetsASnapshot() throws {
        let (cluster, leader) = try startedWithShortLog()
        let follower = (leader + 1) % 3
        cluster.crash(follower)
        // More than the log keeps in memory. These members have no log on disk.
        fill(cluster, on: leader, 0..<200, bytes: 10)
        cluster.restart(follower)
        try #require(
            cluster.tick(
                until: { cluster[follower].appliedIndex == cluster[leader].appliedIndex },
                limit: 100))
        #expect(cluster[follower].state.contentHash == cluster[leader].state.contentHash)
        #expect(cluster.members[follower].installedCount == 1)
        let ticket = cluster.put("/after", "x", on: follower)
        cluster.settle()
        #expect(cluster.answer(ticket, on: follower)?.isApplied == true)
    }

    @Test func aSnapshotWithoutItsMessageIsFreed() throws {
        let (cluster, leader) = try startedWithShortLog()
        let follower = (leader + 1) % 3
        cluster.crash(follower)
        fill(cluster, on: leader, 0..<200, bytes: 10)
        cluster.lostKinds = [.snapshot]
        cluster.restart(follower)
        let incoming = try #require(cluster.members[follower].driver?.files.incoming)
        try #require(cluster.tick(until: { incoming.hasArrived }))
        cluster.lostKinds = []
        try #require(cluster.tick(until: { cluster.value(of: "/k199", on: follower) != nil }))
        #expect(cluster.tick(until: { !incoming.hasArrived }))
    }

    /// The quorum needs the follower, so no later entry is applied that would cause a new snapshot.
    @Test(arguments: [false, true])
    func aLostSnapshotOfThePresentStateIsSavedAgainForAFollower(isDamaged: Bool) throws {
        let (cluster, leader) = try startedWithShortLog()
        let follower = (leader + 1) % 3
        cluster.crash(follower)
        fill(cluster, on: leader, 0..<200, bytes: 10)
        cluster.crash((leader + 2) % 3)
        cluster.members[leader].driver?.replaceSnapshot()
        try #require(cluster.tick(until: { !cluster[leader].isLeader }))
        try #require(cluster[leader].snapshotIndex == cluster[leader].appliedIndex)
        try cluster.members[leader].loseSnapshotFiles(byDamage: isDamaged)
        cluster.restart(follower)
        try #require(cluster.tick(until: { cluster.value(of: "/k199", on: follower) != nil }))
        let ticket = cluster.put("/after", "x", on: follower)
        try #require(cluster.tick(until: { cluster.answer(ticket, on: follower) != nil }))
        #expect(cluster.answer(ticket, on: follower)?.isApplied == true)
    }

    /// The log would otherwise take the freed space, and no snapshot would ever fit again.
    @Test func aSnapshotThatDidNotFitIsRepeatedOnceOlderOnesAreRemoved() throws {
        let (cluster, leader) = try started(size: 1, snapshotEvery: 10_000)
        let node = cluster.members[leader]
        func writeAndSave(_ keys: Range<Int>) {
            fill(cluster, on: leader, keys)
            node.driver?.replaceSnapshot()
            cluster.settle()
        }
        writeAndSave(0..<200)
        let snapshotBytes = node.storage.usedBytes
        writeAndSave(0..<1)
        let saved = node.engine.snapshotIndex
        node.storage.capacityBytes = node.storage.usedBytes + snapshotBytes / 2
        writeAndSave(0..<1)
        #expect(cluster.tick(until: { node.engine.snapshotIndex > saved }, limit: 20))
    }

    /// Otherwise the engine's thread would free it, with the next SYNC or deletion.
    @Test func theStateThatASnapshotReplacesIsDiscardedAtOnce() throws {
        let (cluster, leader) = try startedWithShortLog()
        let follower = (leader + 1) % 3
        cluster.cutOff = [follower]
        fill(cluster, on: leader, 0..<200, bytes: 10)
        cluster.cutOff = []
        let id = cluster.ids[follower]
        cluster.isDelayed = { $0.to == id && !$0.entries.isEmpty }
        try #require(cluster.members[follower].discardedCount == 0)
        try #require(cluster.tick(until: { cluster.members[follower].installedCount == 1 }))
        try #require(cluster[follower].appliedIndex == cluster[follower].snapshotIndex)
        #expect(cluster.members[follower].discardedCount == 1)
    }

    @Test func aSnapshotThatIsNotNeededIsDiscarded() throws {
        let (cluster, leader) = try EngineCluster.started(size: 3)
        let (node, metadata) = (
            cluster.members[(leader + 1) % 3], cluster[leader].state.image().metadata
        )
        // The term has changed during the transfer.
        var message = Message(.snapshot, from: cluster.ids[leader], term: 1)
        message.snapshot = Snapshot(metadata: metadata)
        weak var root: AnyObject?
        do {
            var image = MemberState().image()
            (root, image.store.queue) = (image.store.tree.root, nil)
            let received = ReceivedSnapshot(metadata: metadata, image: image, stateBytes: 0)
            node.driver?.passToRaft(received, message)
        }
        #expect(node.installedCount == 0 && root != nil)
        #expect(cluster.tick(until: { root == nil }))
    }

    /// Returns the leader's state after a write, and the message that announces it.
    private func snapshot(of leader: Int, _ cluster: EngineCluster) -> (ReceivedSnapshot, Message) {
        _ = cluster.put("/k", "v", on: leader)
        cluster.tick()
        var image = cluster[leader].state.image()
        image.store.queue = nil
        var message = Message(.snapshot, from: cluster.ids[leader], term: cluster[leader].term)
        message.snapshot = Snapshot(metadata: image.metadata)
        return (ReceivedSnapshot(metadata: image.metadata, image: image, stateBytes: 0), message)
    }

    @Test func aRepeatedSnapshotDoesNotReplaceTheAcceptedOne() throws {
        let (cluster, leader) = try EngineCluster.started(size: 3)
        let follower = (leader + 1) % 3
        cluster.cutOff = [follower]
        let (received, message) = snapshot(of: leader, cluster)
        #expect(cluster[follower].receive(received, with: message))
        #expect(!cluster[follower].receive(received, with: message))
    }

    /// The second job of an import keeps its sender for another turn.
    @Test(arguments: [false, true]) func onlyANeededSnapshotGetsAnExpiryIndex(isNeeded: Bool) throws
    {
        let (cluster, leader) = try EngineCluster.started(size: 3)
        let node = cluster.members[(leader + 1) % 3]
        if isNeeded { cluster.cutOff = [(leader + 1) % 3] }
        let (received, message) = snapshot(of: leader, cluster)
        try #require(node.engine.needsSnapshot(of: message) == isNeeded)
        node.driver?.importSnapshot(of: message) { _ in received }
        _ = node.turn(isStalled: false)
        #expect(node.engine.snapshotSender == (isNeeded ? message.from : MemberID.none))
    }

    private func startedWithoutSnapshots() throws -> (EngineCluster, leader: Int) {
        try EngineCluster.started(size: 3) { ($0.trimLogBytes, $0.catchUpEntries) = (1000, 5) }
    }

    @Test func appliedEntriesLeaveMemoryBeforeASnapshot() throws {
        let (cluster, leader) = try startedWithoutSnapshots()
        fill(cluster, on: leader, 0..<200)
        for i in 0..<3 {
            #expect(cluster[i].snapshotIndex == 0)
            #expect(cluster[i].lastLogIndex - cluster[i].firstLogIndex < 30)
        }
    }

    @Test func aLeaderKeepsTheEntriesThatAFollowerLacks() throws {
        let (cluster, leader) = try startedWithoutSnapshots()
        let follower = (leader + 1) % 3
        cluster.crash(follower)
        fill(cluster, on: leader, 0..<200)
        cluster.restart(follower)
        try #require(cluster.tick(until: { cluster.value(of: "/k199", on: follower) != nil }))
        #expect(cluster.members[follower].installedCount == 0)
    }

    /// These members have no log on disk.
    @Test func aNewLeaderMakesASnapshotForTheEntriesThatItDropped() throws {
        let (cluster, leader) = try startedWithoutSnapshots()
        let follower = (leader + 1) % 3
        cluster.crash(follower)
        fill(cluster, on: leader, 0..<200)
        cluster.crash(leader)
        cluster.restart(follower)
        try #require(cluster.tick(until: { cluster.value(of: "/k199", on: follower) != nil }))
        #expect(cluster.members[follower].installedCount == 1)
    }

    /// A restart finds a leader's snapshot only after the log names it durably. Otherwise the log
    /// could seem to end before the applied index, and the member would not start.
    @Test func aSnapshotCountsAsAppliedOnceItIsDurable() throws {
        let cluster = EngineCluster(size: 3) { configuration in
            configuration.snapshotEntryCount = 20
            configuration.flow.cachedBytes = 500
        }
        try #require(cluster.tick(until: { cluster.leader != nil }))
        let leader = try #require(cluster.leader)
        let follower = (leader + 1) % 3
        let before = cluster[follower].durablyAppliedIndex
        cluster.crash(follower)
        fill(cluster, on: leader, 0..<200)
        cluster.restart(follower)
        cluster.stalledDisks = [follower]
        try #require(
            cluster.tick(until: { cluster[follower].appliedIndex > before + 100 }, limit: 100))
        #expect(cluster[follower].durablyAppliedIndex <= before)
        // A save would purge the snapshot that a start still needs.
        cluster.keepsSnapshots = false
        cluster[follower].wantSnapshot(always: true)
        cluster.settle()
        #expect(cluster.members[follower].unsavedIndex == nil)
        cluster.keepsSnapshots = true
        cluster.stalledDisks = []
        try #require(
            cluster.tick(
                until: { cluster[follower].appliedIndex == cluster[leader].appliedIndex },
                limit: 100))
        #expect(cluster[follower].durablyAppliedIndex == cluster[leader].appliedIndex)
    }

    /// A snapshot that fails its read-back is repeated at once, from the current state. If that
    /// fails too, the next one waits as after any failure.
    @Test func aReplacementThatFailsIsRepeated() throws {
        let (cluster, leader) = try started(size: 1, snapshotEvery: 10_000)
        cluster.keepsSnapshots = false
        cluster.members[leader].driver?.replaceSnapshot()
        cluster.settle()
        cluster[leader].snapshotFailed(index: try #require(cluster.members[leader].unsavedIndex))
        cluster.keepsSnapshots = true
        #expect(cluster.tick(until: { cluster[leader].snapshotIndex > 0 }, limit: 400))
    }

    @Test func aSnapshotThatFailsReadBackIsRepeatedOnce() throws {
        let (cluster, leader) = try started(size: 1)
        cluster.keepsSnapshots = false
        fill(cluster, on: leader, 0..<40)
        let first = try #require(cluster.members[leader].unsavedIndex)
        _ = cluster.put("/later", "x", on: leader)
        cluster.settle()
        cluster[leader].snapshotFailed(index: first, isReadBack: true)
        cluster.settle()
        let second = try #require(cluster.members[leader].unsavedIndex)
        #expect(second > first)
        cluster[leader].snapshotFailed(index: second, isReadBack: true)
        cluster.settle()
        #expect(cluster.members[leader].unsavedIndex == second)
        // After a while there is another attempt.
        _ = cluster.put("/last", "x", on: leader)
        #expect(
            cluster.tick(
                until: { cluster.members[leader].unsavedIndex ?? 0 > second }, limit: 400))
    }

    // MARK: Comparing the members' stores

    @Test func equalStoresAreFoundEqual() throws {
        let (cluster, leader) = try started(size: 3, verifyEvery: 10)
        fill(cluster, on: leader, 0..<100)
        for _ in 0..<5 { cluster.tick() }
        #expect(cluster.members.allSatisfy { !$0.wasVoid })
        #expect(cluster.members.indices.allSatisfy { cluster[$0].isReadable })
    }

    /// A follower whose memory was changed notices it, answers nothing, and gets the leader's
    /// state.
    @Test(arguments: [1, 0]) func aStoreThatDiffersIsReplaced(distance: Int) throws {
        let (cluster, leader) = try started(size: 3, verifyEvery: 10)
        let victim = (leader + distance) % 3
        fill(cluster, on: leader, 0..<20)
        let path = Array("/1/k3".utf8)
        try path.withUnsafeBytes { path in
            _ = try cluster[victim].state.v2Store.set(path, Update(value: path), now: 0)
        }
        let other = (victim + 1) % 3
        #expect(cluster[victim].state.contentHash != cluster[other].state.contentHash)
        fill(cluster, on: other, 20..<60)
        for _ in 0..<3 { cluster.tick() }
        #expect(cluster.members[victim].wasVoid)
        #expect(cluster.members.count { $0.wasVoid } == 1)
        try #require(
            cluster.tick(
                until: {
                    cluster.leader != nil && cluster[victim].isReadable
                        && cluster[victim].appliedIndex == cluster[other].appliedIndex
                }, limit: 200))
        #expect(cluster[victim].state.contentHash == cluster[other].state.contentHash)
        #expect(cluster.value(of: "/k3", on: victim) == String(repeating: "v", count: 50))
        let ticket = cluster.put("/after", "x", on: victim)
        try #require(cluster.tick(until: { cluster.answer(ticket, on: victim) != nil }))
        #expect(cluster.answer(ticket, on: victim)?.isApplied == true)
    }

    /// The member acknowledges entries all the time, and the leader's log in memory is short.
    @Test func aStoreIsReplacedWhileWritesGoOn() throws {
        let (cluster, leader) = try EngineCluster.started {
            ($0.verifyEntryCount, $0.catchUpEntries, $0.trimLogBytes) = (10, 0, 100)
        }
        let victim = (leader + 1) % 3
        try Array("/1/odd".utf8).withUnsafeBytes { path in
            _ = try cluster[victim].state.v2Store.set(path, Update(value: path), now: 0)
        }
        for _ in 0..<100 {
            _ = cluster.put("/k", "v", on: leader)
            cluster.step()
        }
        #expect(cluster.members[victim].wasVoid && cluster.members[victim].installedCount == 1)
        #expect(cluster[victim].isReadable && cluster.value(of: "/odd", on: victim) == nil)
    }

    /// The member that differs needs the reports of both others, and no write follows.
    @Test(arguments: [false, true]) func aComparisonOutlastsALostProposal(isInquiry: Bool) throws {
        let (cluster, leader) = try started(size: 3, verifyEvery: 10_000)
        let (victim, other) = ((leader + 1) % 3, (leader + 2) % 3)
        cluster.tick(times: 5)
        try Array("/1/odd".utf8).withUnsafeBytes { path in
            _ = try cluster[victim].state.v2Store.set(path, Update(value: path), now: 0)
        }
        var count = 0
        cluster.isDelayed = { message in
            guard message.kind == .propose, message.from == cluster.ids[other],
                message.entries.contains(where: { $0.data.contains("/hash/".utf8) })
            else { return false }
            count += 1
            return count == (isInquiry ? 1 : 2)
        }
        cluster.members[other].crash()
        cluster.members[other].restart()
        #expect(cluster.tick(until: { cluster.members[victim].wasVoid }))
        #expect(cluster.delayed.count == 1)
    }

    @Test func aDamagedMemberRefusesRequests() throws {
        let (cluster, leader) = try started(size: 3, verifyEvery: 10)
        let victim = (leader + 1) % 3
        let path = Array("/1/odd".utf8)
        try path.withUnsafeBytes { path in
            _ = try cluster[victim].state.v2Store.set(path, Update(value: path), now: 0)
        }
        cluster.members[victim].storage.inject(StorageFault(.open, on: "VOID", .fail(5)))
        for _ in 0..<100 where !cluster.members[victim].wasVoid {
            _ = cluster.put("/k", "v", on: leader)
            cluster.step()
        }
        cluster.cutOff = [victim]
        let storage = cluster.members[victim].storage
        #expect(cluster.tick(until: { (try? storage.kind(of: "/data/member/VOID")) == .file }))
        try #require(cluster.members[victim].wasVoid && !cluster[victim].isReadable)
        let read = cluster.readLinearizably(on: victim)
        let write = cluster.put("/x", "y", on: victim)
        cluster.settle()
        #expect(cluster.answer(read, on: victim)?.refusal == .stateIsVoid)
        #expect(cluster.answer(write, on: victim)?.refusal == .stateIsVoid)
    }

    // MARK: A full disk

    @Test func aMemberWithAFullDiskHandsOverAndRefusesWrites() throws {
        let (cluster, leader) = try started(size: 3)
        cluster[leader].diskBecame(full: true)
        try #require(cluster.tick(until: { cluster.leader.map { $0 != leader } ?? false }))
        let write = cluster.put("/x", "y", on: leader)
        let read = cluster.readLinearizably(on: leader)
        cluster.settle()
        #expect(cluster.answer(write, on: leader)?.refusal == .diskFull)
        #expect(cluster.answer(read, on: leader)?.isReadable == true)
        let other = cluster.put("/x", "y", on: (leader + 1) % 3)
        try #require(cluster.tick(until: { cluster.answer(other, on: (leader + 1) % 3) != nil }))
        #expect(cluster.value(of: "/x", on: leader) == "y", "it follows as before")
        cluster[leader].diskBecame(full: false)
        let again = cluster.put("/x", "z", on: leader)
        try #require(cluster.tick(until: { cluster.answer(again, on: leader) != nil }))
        #expect(cluster.answer(again, on: leader)?.isApplied == true)
    }

    @Test func onlyTransfersWithoutProgressGiveUpAFile() throws {
        let (cluster, leader) = try started(size: 1)
        fill(cluster, on: leader, 0..<200)
        let directory = SnapshotDirectory(
            "/data/member/snap", storage: cluster.members[leader].storage)
        let file = try OpenSnapshot(try #require(try directory.list().first), in: directory)
        var offer = SnapshotOffer(file: file, failures: 0)
        func interrupt(at offset: Int) throws {
            offer = SnapshotOffer(file: file, failures: offer.failures)
            var byte: [UInt8] = [0]
            _ = try byte.withUnsafeMutableBytes { try file.read(into: $0, at: offset) }
            offer.fail(now: 0)
        }
        for offset in 0..<20 { try interrupt(at: offset) }
        #expect(offer.isWorthRepeating)
        for _ in 0..<7 { try interrupt(at: 19) }
        #expect(!offer.isWorthRepeating)
    }

    @Test func aLeaderKeepsItsFileWhileTransfersGetFurther() throws {
        let (cluster, leader) = try startedWithShortLog()
        let follower = (leader + 1) % 3
        cluster.crash(follower)
        fill(cluster, on: leader, 0..<200, bytes: 10)
        // Nothing is committed from here on, so the file stays new enough.
        cluster.crash((leader + 2) % 3)
        var sent: [OpenSnapshot<SimulatedStorage>] = []
        cluster.isInterrupted = { file in
            let offset = min(sent.count, 19)
            var byte: [UInt8] = [0]
            _ = try? byte.withUnsafeMutableBytes { try file.read(into: $0, at: offset) }
            sent.append(file)
            return true
        }
        cluster.restart(follower)
        try #require(cluster.tick(until: { sent.count > 27 }, limit: 1000))
        // Twenty transfers get further, and seven do not.
        let keptCount = sent.prefix { $0 === sent[0] }.count
        #expect(keptCount == 27)
    }
}

@Suite struct SnapshotPolicyTests {
    /// Writes `entries` of 160 bytes to a store of `storeBytes`. Returns the bytes of all
    /// snapshots, as a share of the log.
    private func amplification(storeBytes: Int, entries: Int) -> (Double, snapshots: Int) {
        var policy = SnapshotPolicy()
        var (log, written, count) = (0, 0, 0)
        for _ in 0..<entries {
            policy.applied(entryBytes: 160)
            log += 160
            guard policy.isDue else { continue }
            _ = policy.begin()
            policy.saved(stateBytes: storeBytes)
            written += storeBytes
            count += 1
        }
        return (Double(written) / Double(log), count)
    }

    /// A snapshot every 10,000 entries would write 100 times the log here.
    @Test func snapshotsNeverWriteMoreThanTheLog() {
        for storeBytes in [200_000, 2_000_000, 20_000_000, 160_000_000] {
            let (share, count) = amplification(storeBytes: storeBytes, entries: 4_000_000)
            // The first snapshot is due before its size is known.
            #expect(share <= 1.3, "\(storeBytes): \(share)")
            #expect(count >= 3)
        }
    }

    @Test func fewLargeEntriesAlsoMakeASnapshotDue() {
        var policy = SnapshotPolicy()
        for _ in 0..<63 { policy.applied(entryBytes: 1 << 20) }
        #expect(!policy.isDue)
        policy.applied(entryBytes: 1 << 20)
        #expect(policy.isDue)
        let begun = policy.begin()
        #expect(!policy.isDue)
        policy.failed(begun)
        #expect(policy.isDue)
    }
}

@Suite struct ContentHashesTests {
    private let voters = (1...3).map { MemberID($0) }

    private func report(
        _ hashes: inout ContentHashes, _ member: UInt64, _ hash: UInt64, at index: UInt64 = 10
    ) -> ContentHashes.Verdict {
        hashes.report(hash, at: index, by: MemberID(member), voters: voters)
    }

    @Test func aMajorityDecides() {
        var hashes = ContentHashes()
        hashes.record(own: 7, at: 10)
        #expect(report(&hashes, 1, 7) == .fine)
        #expect(report(&hashes, 2, 8) == .fine)
        #expect(report(&hashes, 3, 8) == .differs(index: 10, own: 7, theirs: 8))
        #expect(report(&hashes, 3, 8) == .fine, "said once")
    }

    @Test func withoutAMajorityNoStoreIsReplaced() {
        var hashes = ContentHashes()
        hashes.record(own: 7, at: 10)
        #expect(report(&hashes, 1, 7) == .fine)
        #expect(report(&hashes, 2, 8) == .fine)
        #expect(report(&hashes, 3, 9) == .noMajority(index: 10))
    }

    @Test func nonVotersAndOldRoundsDoNotCount() {
        var hashes = ContentHashes()
        hashes.record(own: 7, at: 10)
        #expect(report(&hashes, 8, 1) == .fine)
        #expect(report(&hashes, 9, 1) == .fine)
        for index in 2...20 as ClosedRange<UInt64> { hashes.record(own: 5, at: index * 10) }
        #expect(report(&hashes, 1, 1) == .fine)
        #expect(report(&hashes, 2, 1) == .fine, "forgotten")
        // It cannot compare entries that it has not applied.
        #expect(report(&hashes, 1, 1, at: 500) == .fine)
        #expect(report(&hashes, 2, 1, at: 500) == .fine)
    }
}
