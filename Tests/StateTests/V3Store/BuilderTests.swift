import Models
import Platform
import Testing
import V3Model
import V3Store

@Suite struct BuilderTests {
    private func record(_ key: String, at main: Int64, sub: Int64 = 0, lease: Int64 = 0) -> Record {
        let kv = KeyValue(
            key: bytes(key), createRevision: main, modRevision: main, version: 1, lease: lease)
        return Record(main: main, sub: sub, kv: kv)
    }

    @Test(arguments: [1, 2, 3] as [UInt64])
    func anInterruptedCompactionIsFinished(seed: UInt64) throws {
        var requests = RandomV3Requests(random: SplitMix64(seed: seed), keysCount: 20)
        let store = RevisionStore()
        for id in requests.leaseIDs { try store.run(.leaseGrant(.init(ttl: 5, id: id))) }
        for _ in 0..<200 { _ = try? store.apply(requests.write()) }
        let whole = store.view
        for revision in stride(from: 1, through: whole.revision, by: 7) {
            try store.compact(at: revision)
            var builder = RevisionBuilder(compactRevision: revision)
            for record in whole.records() { try builder.add(record) }
            for lease in whole.leases { builder.add(lease) }
            let view = try builder.finish(revision: builder.leastRevision)
            #expect(view.contentHash == store.view.contentHash)
            #expect(Array(view.changes(from: 0)) == Array(store.view.changes(from: 0)))
            #expect(view.keys(ofLease: 1) == store.view.keys(ofLease: 1))
        }
    }

    @Test func theMarkOfARaisedRevisionIsNoKey() throws {
        var builder = RevisionBuilder(compactRevision: 1000)
        try builder.add(record("a", at: 2))
        try builder.add(Record(main: 1000, sub: 0, kv: KeyValue()))
        let view = try builder.finish(revision: builder.leastRevision)
        #expect(view.revision == 1000 && view.keyCount == 1 && view.eventCount == 0)
    }

    @Test func aKeyWhoseLeaseIsMissingStays() throws {
        var builder = RevisionBuilder(compactRevision: -1)
        try builder.add(record("a", at: 2, lease: 9))
        let store = RevisionStore()
        store.restore(try builder.finish(revision: 2))
        try store.run(.put(PutRequest(key: bytes("a"), ignoreLease: true)))
        #expect(store.view.find(bytes("a"))?.lease == 9)
    }

    @Test func wrongContentIsRefused() throws {
        var builder = RevisionBuilder(compactRevision: -1)
        try builder.add(record("a", at: 5, sub: 1))
        var misplaced = record("a", at: 6)
        misplaced.main = 7
        let refusals: [(Record, RevisionBuilderError)] = [
            (record("b", at: 5, sub: 1), .recordOutOfOrder(main: 5, sub: 1)),
            (record("b", at: 6, sub: -1), .recordOutOfOrder(main: 6, sub: -1)),
            (record("b", at: .max), .revisionOutOfRange(.max)),
            (misplaced, .recordHasOtherRevision(main: 7, modRevision: 6)),
        ]
        for (record, error) in refusals { #expect(throws: error) { try builder.add(record) } }
        #expect(throws: RevisionBuilderError.revisionBelowContent(revision: 4, needed: 5)) {
            try builder.finish(revision: 4)
        }
        for _ in 0..<2 { builder.add(Lease(id: 3, ttl: 5)) }
        #expect(throws: RevisionBuilderError.invalidLease(id: 3)) {
            try builder.finish(revision: 5)
        }
    }

    /// The records are in no state that a store could have written.
    @Test(arguments: Array(1...40) as [UInt64])
    func whateverIsAcceptedWorksAndSurvivesASnapshot(seed: UInt64) throws {
        var requests = RandomV3Requests(random: SplitMix64(seed: seed), keysCount: 6)
        let numbers: [Int64] = [.min, -1, 0, 1, 2, 30, .max]
        var builder = RevisionBuilder(compactRevision: requests.pick([-1, 0, 1, 2, 10, 500]))
        for step in 0..<60 {
            let main = requests.oneIn(30) ? requests.pick(numbers) : Int64(step / 3)
            let kv = KeyValue(
                key: requests.oneIn(20) ? [] : requests.key(),
                createRevision: requests.pick(numbers),
                modRevision: main, version: requests.pick(numbers), lease: requests.pick(numbers))
            let sub = requests.oneIn(9) ? requests.pick(numbers) : Int64(step % 3)
            try? builder.add(Record(main: main, sub: sub, kv: kv, isDeletion: requests.oneIn(3)))
        }
        let store = RevisionStore()
        store.restore(try builder.finish(revision: builder.leastRevision))
        for step in 0..<12 {
            let (view, rebuilt) = (store.view, try store.view.rebuilt())
            (requests.revision, requests.compactRevision) = (view.revision, view.compactRevision)
            let range = requests.range()
            try #require(
                rebuilt.contentHash == view.contentHash && rebuilt.bytesCount == view.bytesCount)
            #expect(outcome { try rebuilt.range(range) } == outcome { try view.range(range) })
            #expect(Array(rebuilt.changes(from: 0)) == Array(view.changes(from: 0)))
            #expect(try rebuilt.hashKV(at: 0) == view.hashKV(at: 0))
            if step % 3 == 0 { try? store.compact(at: requests.someRevision()) }
            _ = try? store.apply(requests.write())
            store.tidyAll()
        }
    }
}
