import Testing

@testable import V2Store

/// Compares `DroppedEventIndex` with a search through all events.
@Suite struct DroppedEventsTests {
    private struct Past {
        var events: [Event] = []
        var dropped: DroppedEventIndex
    }

    /// Applies random requests and drops the first 2000 events.
    private func past(seed: UInt64, keysMax: Int) -> (Past, RandomRequests) {
        let store = Store()
        var requests = RandomRequests(seed: seed)
        while store.currentIndex < 2500 {
            _ = Seen.apply(requests.next(index: store.currentIndex), to: store)
        }
        var past = Past(dropped: DroppedEventIndex(unknownThrough: 0, keysMax: keysMax))
        for index in 1...UInt64(2000) {
            guard let event = store.history[index] else { continue }
            past.events.append(event)
            past.dropped.add(event)
        }
        return (past, requests)
    }

    private func isMissed(
        _ path: UnsafeRawBufferPointer, isRecursive: Bool, since: UInt64, in past: Past
    ) -> Bool {
        let query = EventHistory.Query(path: path, isRecursive: isRecursive)
        return past.events.contains { $0.index >= since && query.matches($0) }
    }

    @Test(arguments: [UInt64(1), 2, 3])
    func refusesOnlyWatchersThatMissedAnEvent(seed: UInt64) {
        var (past, requests) = past(seed: seed, keysMax: DroppedEventIndex.keysMax)
        var counts = (missed: 0, free: 0)
        for _ in 0..<600 {
            let path = requests.path()
            let since = 2001 - UInt64(1 + requests.below(requests.below(2) == 0 ? 2000 : 100))
            let isRecursive = requests.below(2) == 0
            withBytes(path) { path in
                let isMissed = isMissed(path, isRecursive: isRecursive, since: since, in: past)
                let isRefused = past.dropped.mayConcern(
                    path, isRecursive: isRecursive, since: since)
                #expect(isRefused == isMissed)
                if isMissed { counts.missed += 1 } else { counts.free += 1 }
            }
        }
        #expect(counts.missed > 60 && counts.free > 60)
    }

    /// With little memory, watchers may be refused without need, but none misses an event.
    @Test(arguments: [1, 2, 5])
    func neverMissesWithLittleMemory(keysMax: Int) {
        var (past, requests) = past(seed: 9, keysMax: keysMax)
        for _ in 0..<600 {
            let path = requests.path()
            let since = 2001 - UInt64(1 + requests.below(requests.below(2) == 0 ? 2000 : 100))
            let isRecursive = requests.below(2) == 0
            withBytes(path) { path in
                guard isMissed(path, isRecursive: isRecursive, since: since, in: past) else {
                    return
                }
                #expect(past.dropped.mayConcern(path, isRecursive: isRecursive, since: since))
            }
        }
    }

    /// A key without events can be watched after 100,000 writes to other keys.
    @Test func unrelatedTrafficClearsNoWatch() throws {
        var options = Store.Options()
        options.historyEventsMax = 100
        let store = Store(options: options)
        try store.set("/1/config/db", "1")
        try store.set("/1/jobs/mine", "1")
        let since = store.currentIndex + 1
        for number in 0..<30_000 { try store.set("/1/jobs/n\(number)", "") }
        for (path, isRecursive) in [
            ("/1/config", true), ("/1/config/db", false), ("/1/none", true),
        ] {
            let start = try store.watch(path, since, recursive: isRecursive, since: since)
            #expect(start.isRegistered && start.events.isEmpty)
            store.cancelWatch(WatcherID(since))
        }
        for path in ["/1/jobs", "/1"] {
            #expect(throws: StoreError.self) {
                try store.watch(path, 1, recursive: true, since: since)
            }
        }
        // The key itself has no event, although keys below it have.
        #expect(try store.watch("/1/jobs", 2, since: since).isRegistered)
        try store.set("/1/config/db", "2")
        #expect(store.takeNotifications().isEmpty)
        let late = try store.watch("/1/config", 3, recursive: true, since: since)
        #expect(late.events.map(\.index) == [store.currentIndex])
        // The watcher has missed the event that it waited for.
        for number in 0..<200 { try store.set("/1/jobs/again\(number)", "") }
        #expect(throws: StoreError.self) {
            try store.watch("/1/config", 4, recursive: true, since: since)
        }
        // The removal of a directory concerns all keys below it, even if it was created again.
        try store.delete("/1/config", recursive: true)
        let gone = store.currentIndex
        for number in 0..<200 { try store.set("/1/jobs/more\(number)", "") }
        try store.set("/1/config/other", "1")
        for path in ["/1/config/other", "/1/config/x/y"] {
            #expect(throws: StoreError.self) { try store.watch(path, 5, since: gone) }
            #expect(try store.watch(path, 6, since: gone + 1).events.count < 2)
            store.cancelWatch(WatcherID(6))
        }
    }

    @Test func pathsBeyondTheDepthLimitShareAnEntry() throws {
        var options = Store.Options()
        options.historyEventsMax = 10
        let store = Store(options: options)
        let deep = "/1" + String(repeating: "/d", count: 20)
        try store.set(deep + "/a", "1")
        for number in 0..<20 { try store.set("/1/n\(number)", "") }
        #expect(throws: StoreError.self) { try store.watch(deep + "/a", 1, since: 1) }
        // Both paths are cut to the same one.
        #expect(throws: StoreError.self) { try store.watch(deep + "/b", 1, since: 1) }
        #expect(try store.watch(deep + "/b", 1, since: 2).isRegistered)
    }

    @Test func recordsRoundTrip() throws {
        let (past, _) = past(seed: 4, keysMax: DroppedEventIndex.keysMax)
        let records = past.dropped.records
        let read = try #require(
            DroppedEventIndex(records: records, unknownThrough: 0, before: 2001))
        #expect(read.records == records)
        #expect(records.map(\.keys.count).reduce(0, +) > 20)
        #expect(DroppedEventIndex(records: records, unknownThrough: 0, before: 2000) == nil)
        let many = Array(repeating: records[0], count: DroppedEventIndex.depthMax + 2)
        #expect(DroppedEventIndex(records: many, unknownThrough: 0, before: 2001) == nil)
    }

    /// The index is written and read many times while new keys come. Its size must stay bounded,
    /// and each start must be able to read it.
    @Test(arguments: [1, 2, 7, 64])
    func sizeStaysBoundedAcrossRestarts(keysMax: Int) throws {
        let store = Store()
        for number in 0..<2000 { try store.set("/1/d\(number % 3)/n\(number)", "") }
        var past = Past(dropped: DroppedEventIndex(unknownThrough: 0, keysMax: keysMax))
        for index in 1...UInt64(2000) {
            let event = try #require(store.history[index])
            past.events.append(event)
            past.dropped.add(event)
            guard index % 13 == 0 else { continue }
            let read = try #require(
                DroppedEventIndex(
                    records: past.dropped.records, unknownThrough: 0, before: index + 1))
            past.dropped = read.limited(toKeys: keysMax)
            #expect(past.dropped.levels.allSatisfy { $0.keyCount <= 2 * keysMax })
            for since in [index / 2, index] {
                let number = Int(since) - 1
                withBytes("/1/d\(number % 3)/n\(number)") { path in
                    #expect(past.dropped.mayConcern(path, isRecursive: false, since: since))
                    // A forgotten key has an older index.
                    if since == index, keysMax > 13 {
                        #expect(
                            !past.dropped.mayConcern(path, isRecursive: false, since: index + 1))
                    }
                }
            }
        }
    }

    /// A member with a smaller limit reads the record of one with a larger limit.
    @Test func aSmallerLimitKeepsTheNewestKeys() throws {
        let (past, _) = past(seed: 4, keysMax: DroppedEventIndex.keysMax)
        let limited = past.dropped.limited(toKeys: 4)
        #expect(limited.levels.count == past.dropped.levels.count)
        #expect(limited.levels.allSatisfy { $0.keyCount <= 8 })
        for (short, long) in zip(limited.levels, past.dropped.levels) {
            let newest = long.entries.max { $0.value.below < $1.value.below }
            let (key, entry) = try #require(newest)
            #expect(short.entry(key) == entry)
            for (key, entry) in long.entries { #expect(short.entry(key).below >= entry.below) }
        }
    }
}
