import Platform
import Testing

@testable import V2Store

private protocol HasCapacity { var capacity: Int { get } }
extension Array: HasCapacity {}

@Suite struct WatchTests {
    @Test(arguments: [false, true]) func theListOfACrowdIsFreed(byEvent: Bool) throws {
        let store = Store()
        func capacity() throws -> Int {
            let lists = Mirror(reflecting: store.hub).descendant("watchers") as? [any HasCapacity]
            return try #require(lists).reduce(0) { $0 + $1.capacity }
        }
        let ids: ClosedRange<UInt64> = 1...1000
        for id in ids { _ = try store.watch("/1/k", id) }
        #expect(try capacity() >= 1000)
        if byEvent {
            try store.set("/1/k", "v")
        } else {
            for id in ids { store.cancelWatch(WatcherID(id)) }
        }
        #expect(try capacity() == 0)
    }

    @Test func allWatchersShareOneEvent() throws {
        let store = Store()
        for id in 1...100 as ClosedRange<UInt64> {
            _ = try store.watch(id % 2 == 0 ? "/1" : "/1/k", id, recursive: true)
        }
        let event = try store.set("/1/k", "v")
        let told = store.takeNotifications()
        #expect(Set(told.map(\.watcher.rawValue)) == Set(1...100))
        #expect(told.allSatisfy { $0.event.id == event.id })
        #expect(!store.hasNotifications)
        #expect(store.statistics.watchers == 0)
    }

    @Test func onlyStreamsStayRegisteredAfterAnEvent() throws {
        let store = Store()
        _ = try store.watch("/1/k", 1)
        _ = try store.watch("/1/k", 2, stream: true)
        for _ in 0..<3 { try store.set("/1/k", "v") }
        #expect(store.takeNotifications().map(\.watcher.rawValue) == [1, 2, 2, 2])
        #expect(!store.cancelWatch(WatcherID(1)))
        #expect(store.cancelWatch(WatcherID(2)))
        try store.set("/1/k", "v")
        #expect(!store.hasNotifications)
    }

    @Test func expiryNotifiesWatchersInsideTheDirectory() throws {
        let store = Store()
        try store.set("/1/d", dir: true, expiration: StoreText.start + 5)
        try store.set("/1/d/a/b", "v")
        _ = try store.watch("/1/d/a/b", 1)
        _ = try store.watch("/1/d/a", 2)
        _ = try store.watch("/1/d/a/none", 3)
        _ = try store.watch("/1", 4, recursive: true)
        #expect(store.expire(upTo: StoreText.start + 4) == 0)
        #expect(store.expire(upTo: StoreText.start + 5) == 1)
        let told = store.takeNotifications()
        #expect(Set(told.map(\.watcher.rawValue)) == [1, 2, 4])
        #expect(told.allSatisfy { $0.event.keyText == "/1/d" && $0.event.action == .expire })
    }

    /// After watchers came and went in random order, the trie is empty again.
    @Test func trieNodesAreFreed() throws {
        var trie = WatchTrie()
        var used: [WatchTrie.NodeID: Int] = [:]
        var random = SplitMix64(seed: 3)
        var paths: [String] = []
        for _ in 0..<4_000 {
            if random.chance(percent: 55) || paths.isEmpty {
                let depth = 1 + random.below(4)
                let path = (0..<depth).map { _ in "/\(random.below(12))" }.joined()
                paths.append(path)
                used[withBytes(path) { trie.makeNode(for: $0) }, default: 0] += 1
            } else {
                let path = paths.remove(at: random.below(paths.count))
                let node = withBytes(path) { trie.makeNode(for: $0) }
                used[node, default: 0] -= 1
                trie.prune(node) { used[$0, default: 0] == 0 }
            }
        }
        for path in paths {
            let node = withBytes(path) { trie.makeNode(for: $0) }
            used[node, default: 0] -= 1
            trie.prune(node) { used[$0, default: 0] == 0 }
        }
        #expect(used.values.allSatisfy { $0 == 0 })
        var left = 0
        trie.forEachChild(of: WatchTrie.root) { _, _ in left += 1 }
        #expect(left == 0)
        #expect(trie.nodeCount < 12 * 12 * 12 * 12)
    }

    /// Late streams get past events in parts of random size, while writes go on. They must get the
    /// same events as a stream that was there from the start.
    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func aStreamFromThePastMissesAndRepeatsNothing(seed: UInt64) throws {
        let store = Store()
        var random = SplitMix64(seed: seed)
        _ = try store.watch("/1/d", 1, recursive: true, stream: true)
        var late = Stream(id: 2, next: 1 + UInt64(random.below(100)))
        let first = late.next
        var live: [UInt64] = []
        for _ in 0..<400 {
            let key = "/1/d/\(random.pick(["a", "b", "_hidden/a", "e/_x", "e/f"]))"
            if random.chance(percent: 20) {
                _ = try? store.delete(key)
            } else {
                try store.set(random.chance(percent: 90) ? key : "/1/other", "v", refresh: false)
            }
            for notification in store.takeNotifications() {
                if notification.watcher.rawValue == 1 {
                    live.append(notification.event.index)
                } else {
                    late.told.append(notification.event.index)
                }
            }
            guard late.isBehind, store.currentIndex >= 100, random.chance(percent: 20) else {
                continue
            }
            try late.resume(store, bytesMax: 1 + random.below(2_000))
        }
        while late.isBehind { try late.resume(store, bytesMax: 1) }
        #expect(late.told == live.filter { $0 >= first })
        #expect(store.statistics.watchers == 2)
    }

    /// A stream that gets past events in parts.
    private struct Stream {
        let id: UInt64
        var next: UInt64
        var isBehind = true
        var told: [UInt64] = []

        init(id: UInt64, next: UInt64) { (self.id, self.next) = (id, next) }

        mutating func resume(_ store: Store, bytesMax: Int) throws {
            store.cancelWatch(WatcherID(id))
            let start = try withBytes("/1/d") { path throws(StoreError) in
                try store.watch(
                    path, as: WatcherID(id), isRecursive: true, isStream: true, sinceIndex: next,
                    pastBytesMax: bytesMax)
            }
            #expect(start.isRegistered)
            told += start.events.map(\.index)
            isBehind = start.nextIndex != nil
            next = start.nextIndex ?? next
        }
    }

    @Test func cancellingAllReturnsEveryID() throws {
        let store = Store()
        for id in 1...10 as ClosedRange<UInt64> { _ = try store.watch("/1/k\(id % 3)", id) }
        #expect(store.hub.cancelAll().map(\.rawValue) == Array(1...10))
        try store.set("/1/k1", "v")
        #expect(!store.hasNotifications)
    }

    @Test func ttlSecondsAreRoundedUpAndGoNegative() {
        let second: Int64 = 1_000_000_000
        for (left, seconds) in [
            (10 * second, 10), (second + 1, 2), (1, 1), (0, 0), (-1, 0), (-second, -1),
            (-second - 1, -1), (-2 * second, -2),
        ] as [(Int64, Int64)] {
            let now = StoreText.start
            #expect(TimeToLive.seconds(until: now + left, now: now) == seconds)
        }
        #expect(TimeToLive.seconds(until: .min, now: .max) == Int64.min / second)
        #expect(TimeToLive.seconds(until: .max, now: .min) == Int64.max / second + 1)
    }
}
