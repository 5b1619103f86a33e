import Testing
import V2Store

@Suite struct FeedTests {
    private static let feed = WatcherID(100)

    private func join(_ id: UInt64, _ store: Store, since: UInt64 = 0) throws {
        _ = try withBytes("/1/d") { path throws(StoreError) in
            try store.watch(
                path, as: WatcherID(id), isRecursive: true, isStream: true, feed: Self.feed,
                sinceIndex: since)
        }
    }

    @Test func anEventMakesOneNotificationWhileTheFeedHasMembers() throws {
        let store = Store()
        for id in 1...3 as ClosedRange<UInt64> { try join(id, store) }
        for id in 1...3 as ClosedRange<UInt64> {
            #expect(store.watchersCount == 4 - Int(id))
            try store.set("/1/d/k")
            #expect(store.takeNotifications().map(\.watcher) == [Self.feed])
            #expect(store.cancelWatch(WatcherID(id)))
        }
        try store.set("/1/d/k")
        #expect(!store.hasNotifications && store.watchersCount == 0)
    }

    @Test func aSnapshotEndsOnlyTheMembersThatMissEvents() throws {
        var options = Store.Options()
        options.historyEventsMax = 5
        let (leader, follower) = (Store(options: options), Store(options: options))
        for _ in 0..<20 { try leader.set("/1/d/k") }
        try join(1, follower)
        try join(2, follower, since: 18)
        #expect(follower.restore(leader.image) == [WatcherID(1)])
        #expect(follower.takeNotifications().map(\.event.index) == Array(16...20))
        #expect(follower.restore(leader.image, isContinuation: false) == [WatcherID(2)])
        #expect(follower.watchersCount == 0)
    }
}
