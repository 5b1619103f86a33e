import Testing

@testable import V2Store

@Suite struct EventHistoryTests {
    private func store(eventsMax: Int = 100_000, bytesMax: Int = 1 << 30) -> Store {
        var options = Store.Options()
        options.historyEventsMax = eventsMax
        options.historyBytesMax = bytesMax
        return Store(options: options)
    }

    @Test func keepsTheNewestByCount() throws {
        let store = store(eventsMax: 1_500)
        for number in 1...5_000 {
            try store.set("/1/k\(number % 7)", "\(number)")
            let history = store.history
            #expect(history.lastIndex == UInt64(number))
            #expect(history.count == min(number, 1_500))
            #expect(history.oldestIndex == UInt64(max(1, number - 1_499)))
        }
        #expect(store.history[3_500] == nil)
        #expect(store.history[5_001] == nil)
        for index in store.history.oldestIndex...store.history.lastIndex {
            #expect(store.history[index]?.index == index)
        }
    }

    @Test func keepsTheNewestByBytes() throws {
        let store = store(bytesMax: 100_000)
        let value = String(repeating: "v", count: 9_000)
        for number in 0..<100 {
            try store.set("/1/k\(number)", value)
            #expect(store.history.bytesCount <= 100_000)
        }
        #expect(store.history.count == 10)
        // One value exceeds the limit by itself. Only its event is kept.
        try store.set("/1/huge", String(repeating: "v", count: 200_000))
        #expect(store.history.count == 1)
        #expect(store.history[store.currentIndex]?.keyText == "/1/huge")
        try store.set("/1/small", "1")
        #expect(store.history.count == 1)
        #expect(store.history.bytesCount < 1_000)
    }

    @Test func theLimitCanChangeAndLeavesTheContentAlone() throws {
        let store = store()
        for number in 0..<100 { try store.set("/1/k\(number)", String(repeating: "v", count: 900)) }
        let hash = store.contentHash
        store.limitHistory(toBytes: 11_000)
        #expect(store.history.count == 10 && store.contentHash == hash)
        #expect(throws: StoreError.self) { try store.watch("/1/k0", 1, since: 1) }
        store.limitHistory(toBytes: 0)
        store.restore(store.image)
        try store.set("/1/a")
        #expect(store.history.count == 1)
        store.limitHistory(toBytes: 1 << 20)
        try store.set("/1/b")
        #expect(store.history.count == 2)
    }

    /// Compares searches of every kind, from every index, with a search through all events.
    @Test func searchMatchesALinearScan() throws {
        let store = store(eventsMax: 700)
        var requests = RandomRequests(seed: 4)
        for _ in 0..<2_500 { _ = Seen.apply(requests.next(index: store.currentIndex), to: store) }
        var history = store.history
        #expect(history.count == 700)
        for _ in 0..<1_500 {
            let path = requests.path()
            let since = history.oldestIndex + UInt64(requests.below(720))
            for isRecursive in [false, true] {
                Array(path.utf8).withUnsafeBytes { bytes in
                    let query = EventHistory.Query(path: bytes, isRecursive: isRecursive)
                    let found = history.first(query, from: since)?.index
                    var expected: UInt64?
                    var index = since
                    while let event = history[index], expected == nil {
                        if query.matches(event) { expected = index }
                        index += 1
                    }
                    #expect(found == expected, "\(path) \(isRecursive) since \(since)")
                }
            }
        }
    }

    /// Chunk 2 has the only events that concern the last searches.
    @Test func aCrowdOfLateWatchersSkipsChunksAndMissesNothing() throws {
        let store = store(eventsMax: 10_000)
        let (deep, later) = (String(repeating: "/d", count: 40), StoreText.start + 1_000)
        try store.set("/1/quiet/alive", expiration: later)
        try store.set("/1/gone/a/b")
        var indices: [UInt64] = []
        for number in 0..<5_000 {
            try store.set("/1/busy/\(number)")
            try store.set("/1/quiet/alive", expiration: later, refresh: true)
            guard number == 1_200 else { continue }
            indices = [try store.set("/1/x/y/z").index]
            indices.append(try store.delete("/1/gone", recursive: true).index)
        }
        func first(_ path: String, recursive: Bool) throws -> UInt64? {
            defer { store.cancelWatch(WatcherID(1)) }
            return try store.watch(path, 1, recursive: recursive, since: 10).events.first?.index
        }
        for _ in 0..<32 { #expect(try first("/1/quiet", recursive: true) == nil) }
        let before = store.history.scannedCount
        for number in 0..<100 {
            #expect(try first("/1/quiet", recursive: true) == nil)
            #expect(try first("/1/quiet/\(number)", recursive: false) == nil)
        }
        // The first and the last of the ten chunks have no filter.
        #expect(store.history.scannedCount - before < 200 * 3)

        #expect(try first("/1/x/y/z", recursive: false) == indices[0])
        #expect(try first("/1/x/y/z", recursive: true) == indices[0])
        #expect(try first("/1/x", recursive: true) == indices[0])
        #expect(try first("/1/x", recursive: false) == nil)
        for path in ["/1/gone", "/1/gone/a/b", "/1/gone" + deep] {
            #expect(try first(path, recursive: false) == indices[1])
        }
    }

    @Test func copiesDoNotChange() throws {
        let store = store(eventsMax: 1_100)
        for number in 0..<2_000 { try store.set("/1/k", "\(number)") }
        let copy = store.history
        for number in 0..<2_000 { try store.set("/1/k", "again \(number)") }
        #expect(copy.oldestIndex == 901 && copy.lastIndex == 2_000)
        for index in copy.oldestIndex...copy.lastIndex {
            let value = copy[index]?.withValue { StoreText.string([UInt8]($0)) }
            #expect(value == "\(index - 1)")
        }
    }

    @Test func findsDeepPaths() throws {
        let store = store()
        let deep = "/1" + String(repeating: "/d", count: 500)
        try store.set(deep + "/f", "1")
        try store.set("/1/other", "1")
        try store.delete(deep, recursive: true)
        for (path, recursive, expected) in [
            (deep + "/f", false, 1), (deep, true, 1), (deep, false, 3), (deep + "/x", false, 3),
            ("/1/d/d", true, 1), ("/1/d/x", true, nil),
        ] as [(String, Bool, UInt64?)] {
            let start = try store.watch(path, 1, recursive: recursive, since: 1)
            #expect(start.events.first?.index == expected)
            store.cancelWatch(WatcherID(1))
        }
    }

    @Test func clearedIndexErrorNamesTheBounds() throws {
        let store = store(eventsMax: 10)
        for _ in 0..<25 { try store.set("/1/k", "v") }
        let error = #expect(throws: StoreError.self) { try store.watch("/1/k", 1, since: 15) }
        #expect(error?.code == .eventIndexCleared)
        #expect(error?.index == 25)
        let cause = error.map { StoreText.string($0.cause) }
        #expect(cause == "the requested history has been cleared [16/15]")
        #expect(try store.watch("/1/k", 1, since: 16).events.first?.index == 16)
    }
}
