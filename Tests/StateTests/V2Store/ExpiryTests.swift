import Testing

@testable import V2Store

@Suite struct ExpiryTests {
    private let start = StoreText.start

    @Test func eachExpiringNodeHasAnEntry() throws {
        let store = Store()
        for number in 0..<100 {
            try store.set("/1/d\(number % 10)/k\(number)", expiration: start + Int64(number))
        }
        #expect(store.queue.count == 100)
        try store.set("/1/d0/k0", "permanent now")
        try store.set("/1/d1/k1", expiration: start + 500)
        try store.delete("/1/d2/k2")
        #expect(store.queue.count == 98)
        #expect(store.expire(upTo: start + 50) == 48)
        #expect(store.queue.count == 50)
    }

    /// Nodes in a removed directory leave entries behind. The sweep removes them before they are
    /// due.
    @Test func entriesOfRemovedDirectoriesAreSweptAway() throws {
        let store = Store()
        for round in 0..<5 {
            for number in 0..<1_000 {
                try store.set("/1/d/\(number)", expiration: start + 1_000_000 + Int64(round))
            }
            try store.delete("/1/d", recursive: true)
        }
        try store.set("/1/stays", expiration: start + 1_000_001)
        #expect(store.queue.count == 5_001)
        for _ in 0..<20 { #expect(store.expire(upTo: start) == 0) }
        #expect(store.queue.count == 1)
        #expect(store.expire(upTo: start + 1_000_001) == 1)
        #expect(store.queue.count == 0)
    }

    @Test func theSweepTakesFromTheBudget() throws {
        let store = Store()
        for number in 0..<2_000 { try store.set("/1/d/\(number)", expiration: start + 10) }
        try store.delete("/1/d", recursive: true)
        var budget = 700
        for _ in 0..<10 { #expect(store.expire(upTo: start, budget: &budget)) }
        #expect(store.queue.count == 1_300)
    }

    @Test func aRestoreNeitherMakesNorFreesAQueue() throws {
        let (source, store) = (Store(), Store())
        try source.set("/1/d", dir: true, expiration: start + 20)
        try source.set("/1/d/k", expiration: start + 10)
        var (image, sizes) = (source.image, [Int]())
        #expect(!image.isScheduled && store.image.isScheduled)
        image.scheduleExpiry { sizes.append($0) }
        #expect(image.isScheduled && sizes == [12, 14])
        store.restore(image)
        #expect(store.expire(upTo: start + 10) == 1 && image.queue?.count == 2)
        _ = store.takeRemovedContent()
        store.restore(Store().image)
        #expect(store.takeRemovedContent().queue.count == 1)
    }

    @Test func staleEntriesThatAreDueMakeNoEvent() throws {
        let store = Store()
        try store.set("/1/d/k", expiration: start + 10)
        try store.delete("/1/d", recursive: true)
        try store.set("/1/d/k", expiration: start + 20)
        #expect(store.expire(upTo: start + 10) == 0)
        #expect(store.queue.count == 1)
        #expect(store.expire(upTo: start + 20) == 1)
        #expect(store.statistics.expireCount == 1)
    }

    @Test func partsAndStepsAddUpToOneExpiry() throws {
        let (whole, parted, stepped) = (Store(), Store(), Store())
        for store in [whole, parted, stepped] {
            for n in 0..<100 {
                try store.set("/1/d\(n % 3)/\(n)", expiration: start + Int64(n / 4))
            }
            try store.delete("/1/d1", recursive: true)
        }
        whole.expire(upTo: start + 20)
        var (budget, partCount, stepCount) = (7, 1, 0)
        while !parted.expire(upTo: start + 20, budget: &budget) {
            (budget, partCount) = (7, partCount + 1)
        }
        while let end = stepped.expiryStepEnd(count: 7, at: start + 20) {
            stepped.expire(upTo: end)
            stepCount += 1
        }
        stepped.expire(upTo: start + 20)
        // 84 entries are due, of which 56 have a node.
        #expect(partCount == 12 && stepCount >= 6)
        let keys = [whole, parted, stepped].map { store in
            (102...store.currentIndex).map { store.history[$0]?.keyText }
        }
        #expect(keys[0].count == 56 && keys[1] == keys[0] && keys[2] == keys[0])
    }

    /// Negative times sort before positive ones.
    @Test func timesBefore1970ComeFirst() throws {
        let store = Store()
        for name in ["a", "b", "c"] { try store.set("/1/\(name)", "v") }
        for (name, expiration) in [("a", 5), ("b", -5), ("c", Int64.min)] as [(String, Int64)] {
            _ = try withBytes("/1/\(name)") { path in
                try withBytes("v") { value in
                    try store.update(
                        path, Update(value: value, expiration: expiration), now: start)
                }
            }
        }
        #expect(store.expire(upTo: 5) == 3)
        let expired = (7...9).compactMap { store.history[$0]?.keyText }
        #expect(expired == ["/1/c", "/1/b", "/1/a"])
    }
}
