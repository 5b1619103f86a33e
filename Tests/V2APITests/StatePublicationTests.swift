import Foundation
import MemberEngine
import NIOEmbedded
import Testing

@testable import ClientPort
@testable import StateMachine
@testable import V2API

@Suite struct StatePublicationTests {
    private let node = SingleNodeLoop(EmbeddedEventLoop(), port: 1, ClientServerConfiguration())
    private var first: PublishedState { PublishedState(node.engine) }

    /// The keys carry the version's number, so that a reader can compare the two.
    private static func publish(
        _ version: UInt64, _ state: PublishedState, _ keys: ReadView,
        in publication: StatePublication
    ) {
        var state = state
        state.appliedAt.raftIndex = version
        publication.publish(state, keys: keys.numbered(version))
    }

    /// The copies stand for the client threads that one client asks in turn. Time runs so fast that
    /// the keys are withdrawn whenever no reader has just taken them.
    @Test(arguments: [false, true]) func noCopyIsOlderThanOneThatWasReadBefore(readsKeys: Bool) {
        let (first, keys) = (first, node.engine.state.readView.numbered(0))
        let publication = StatePublication(first, keys: keys)
        let versionsCount: UInt64 = 100_000
        Thread.detachNewThread {
            for version in 1...versionsCount {
                publication.withdrawUnreadKeys(now: Int64(version) * StatePublication.readersPause)
                Self.publish(version, first, keys, in: publication)
            }
        }
        var copies = [StatePublication.Copy(first), StatePublication.Copy(first)]
        var (newest, stepsBack, mixedCount, turn) = (UInt64(0), 0, 0, 0)
        while newest < versionsCount {
            publication.refresh(&copies[turn])
            let keysVersion = readsKeys ? publication.loadKeys(&copies[turn]).authRevision : nil
            let version = copies[turn].state.appliedAt.raftIndex
            if version < newest { stepsBack += 1 }
            if let keysVersion, keysVersion != version { mixedCount += 1 }
            (newest, turn) = (max(newest, version), 1 - turn)
        }
        #expect(stepsBack == 0 && mixedCount == 0)
    }

    @Test func keysThatWereReadStayAndOthersAreAwaited() {
        let (first, keys) = (first, node.engine.state.readView.numbered(0))
        let publication = StatePublication(first, keys: keys)
        var copy = StatePublication.Copy(first)
        _ = publication.loadKeys(&copy)
        // Were they withdrawn, this thread would wait for itself.
        for now in [0, StatePublication.readersPause - 1] {
            publication.withdrawUnreadKeys(now: now)
        }
        copy = StatePublication.Copy(first)
        #expect(publication.loadKeys(&copy).authRevision == 0)
        for now in [1, 2] { publication.withdrawUnreadKeys(now: Int64(now) << 40) }
        Thread.detachNewThread { Self.publish(1, first, keys, in: publication) }
        copy = StatePublication.Copy(first)
        #expect(publication.loadKeys(&copy).authRevision == 1)
    }

    @Test func borrowedKeysLastForOneRequestAndDoNotStay() {
        let publication = StatePublication(first, keys: node.engine.state.readView)
        var copy = StatePublication.Copy(first)
        let before = publication.borrowKeys(&copy)
        publication.withdrawUnreadKeys(now: 0)
        publication.refresh(&copy)
        let after = publication.borrowKeys(&copy)
        #expect(before && !after)
    }

    @Test func theEngineRunsLookupsOnlyWhileWritesOutnumberThem() {
        var quota = LookupQuota()
        let counts = [0, 40, 120, 120, 1_000_000].map { (index: UInt64) in
            (0..<1000).count { _ in quota.take(appliedIndex: index) }
        }
        #expect(counts == [0, 0, 20, 0, 256])
        for index: UInt64 in [2_000_000, 2_000_001] { quota.tick(appliedIndex: index) }
        let isTaken = quota.take(appliedIndex: 2_000_001)
        #expect(!isTaken, "the writes have ended")
    }

    @Test(arguments: [100_000, 3_000_000] as [Int64])
    func aSeriesOfReadsIsRecognizedHoweverSlowTheEngineIs(gap: Int64) {
        var (pace, now) = (ReadPace(), Int64(0))
        let count = (0..<20).count { _ in
            now += gap
            guard !pace.isInSeries(now: now) else { return false }
            now += 50_000_000
            pace.answered(now: now)
            return true
        }
        #expect(count == (gap < 1_000_000 ? 8 : 20))
    }

    @Test func bunchesOfRareReadsAreNoSeries() {
        var pace = ReadPace()
        let count = (0..<100 as Range<Int64>).count { pace.isInSeries(now: $0 / 4 * 12_000_000) }
        #expect(count == 0)
    }

    @Test func theV3HistoryWakesOnlyAThreadThatFollowsIt() {
        let (box, bounds) = (DeliveryBox(), node.engine.state.historyBounds)
        func wakes() -> Bool {
            var delivery = ClientDelivery()
            delivery.changes.v3Histories = [node.engine.state.v3.outline.history]
            return box.put(delivery, bounds, always: false).needsWake
        }
        #expect(!wakes() && !wakes())
        #expect(box.addFollower(), "a version waits for it")
        #expect(box.takeAll().flatMap(\.changes.v3Histories).count == 1)
        #expect(wakes())
        #expect(!wakes(), "it is awake")
        _ = box.takeAll()
        box.removeFollower()
        #expect(!wakes())
        #expect(box.put(ClientDelivery(), bounds, always: true).needsWake)
    }
}

extension ReadView {
    fileprivate func numbered(_ number: UInt64) -> ReadView {
        ReadView(
            v2Tree: v2Tree, v3: v3, authRevision: number, isV2Used: false, closesV2Keys: false,
            lacksKeys: false)
    }
}
