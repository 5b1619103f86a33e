import Testing
import V3Model

@testable import V3Store

/// Checks the work and the memory of the store by counting, and not by time.
@Suite struct CostTests {
    private static let keysCount = 5000

    private func filledStore() throws -> RevisionStore {
        let store = RevisionStore()
        for number in 0..<Self.keysCount { try store.run(.put(put("k\(number)", "value"))) }
        return store
    }

    /// Returns the number of nodes that a count at `revision` enters.
    private func nodesEntered(by view: RevisionView, at revision: Int64) -> Int {
        let horizon = view.space.horizon(at: revision)
        func count(_ node: TreeNode<Slot>) -> Int {
            guard !node.isLeaf else { return 1 }
            return (0..<node.count).reduce(1) {
                $0
                    + (node.censuses[$1].count(before: horizon) == nil
                        ? count(node.children[$1]) : 0)
            }
        }
        return count(view.space.tree.root)
    }

    @Test func aCountAtAnOldRevisionEntersOnlyWhereKeysCameOrWent() throws {
        let store = try filledStore()
        let revision = store.view.revision
        for number in 0..<Self.keysCount {
            try store.run(.put(put("k\(number)", "new")), .put(put("later\(number)")))
        }
        try store.run(.deleteRange(deletion("k77")))
        #expect(store.view.count(in: .all, at: revision) == Self.keysCount)
        #expect(nodesEntered(by: store.view, at: revision) < 10)
    }

    @Test func aCursorPassesOverDeletedKeys() throws {
        let store = try filledStore()
        try store.run(.deleteRange(deletion("k", to: "k999")))
        let space = store.view.space
        #expect(nodesEntered(by: store.view, at: 0) == 1)
        let slots = TreeCursor(space.tree, within: .all, before: space.horizon(at: 0))
        #expect(slots.map(\.kv.key) == [bytes("k999")[...]])
    }

    @Test func aDeletionCopiesNoKeyAndACompactionFreesItsValue() throws {
        func address(_ kv: KeyValue?) -> UnsafeRawPointer? {
            kv?.bytes.withUnsafeBytes(\.baseAddress)
        }
        let store = RevisionStore()
        try store.run(.put(put("key", String(repeating: "v", count: 1000))))
        try store.run(.deleteRange(deletion("key")))
        for view in [store.view, try store.view.rebuilt()] {
            let change = view.space.history.log[1]
            #expect(change.isDeletion && address(change.kv) == address(change.replaced))
        }
        try store.compact(at: store.view.revision)
        store.tidyAll()
        #expect(store.view.space.history.log[1].kv.value.isEmpty)
    }

    @Test func aTransactionReadsNoRangeUntilItsResponseIsWanted() throws {
        let store = try filledStore()
        let all = RequestOp.range(RangeRequest(key: [0], rangeEnd: [0]))
        var budget = 10
        let outcome = try store.apply(
            .txn(TxnRequest(success: [all, .put(put("new")), all])), budget: &budget)
        try store.run(.deleteRange(deletion("k", to: "l")))
        guard case .deferred(let result)? = outcome, case .txn(let response) = result.resolved()
        else {
            Issue.record("the ranges were read at once")
            return
        }
        let counts = response.responses.map {
            if case .range(let range) = $0 { range.kvs.count } else { 0 }
        }
        #expect(counts == [Self.keysCount, 0, Self.keysCount + 1])
    }

    @Test func eachVersionOfAHotKeyIsFoundInFewSteps() throws {
        let store = RevisionStore()
        for _ in 0..<70_000 { try store.run(.put(put("hot"))) }
        try store.compact(at: 100)
        try store.run(.put(put("hot")))
        store.tidyAll()
        let history = store.view.space.history
        for revision in stride(from: Int64(100), through: store.view.revision, by: 997) {
            #expect(store.view.find(bytes("hot"), at: revision)?.version == revision - 1)
            let horizon = history.position(after: revision)
            var (change, steps) = (history.log[history.end - 1], 0)
            while change.previous >= horizon {
                change = history.log[change.skip >= horizon ? change.skip : change.previous]
                steps += 1
            }
            #expect(steps < 150)
        }
    }

    @Test func tidyingCountsTheKeysThatItCopies() throws {
        let (store, name) = (RevisionStore(), String(repeating: "k", count: 128 << 10))
        let value = String(repeating: "v", count: 64)
        for number in 0..<100 { try store.run(.put(put("\(name)\(number)", value))) }
        try store.run(.deleteRange(deletion("k", to: "l")))
        try store.compact(at: store.view.revision)
        var budget = 1000
        store.tidy(budget: &budget)
        #expect(store.needsTidying)
    }

    /// This is the usual way out of NOSPACE.
    @Test func aCompactionAtTheRevisionOfADeletionFreesTheDeletedValues() throws {
        let store = try filledStore()
        try store.run(.deleteRange(deletion("k", to: "l")))
        let before = store.view
        try store.compact(at: before.revision)
        #expect(store.view.bytesCount < before.bytesCount / 2)
        var turns = 0
        while store.needsTidying {
            var budget = 100
            store.tidy(budget: &budget)
            #expect(budget > -32)
            turns += 1
        }
        #expect(turns > Self.keysCount / 132)
        let space = store.view.space
        #expect(space.tree.root.nodesCount == 1 && space.tree.root.count == 0)
        #expect(
            (space.history.start..<space.history.end).allSatisfy {
                space.history.log[$0].replaced == nil
            })
        #expect(space.history.log.chunk(at: space.history.start - 32).changes.isEmpty)
        #expect(store.view.changes(from: before.revision).remainingCount == Self.keysCount)
        #expect(before.count(in: .all, at: before.revision - 1) == Self.keysCount)

        try store.run(.put(put("a")), .deleteRange(deletion("a")), .put(put("a")))
        try store.compact(at: store.view.revision)
        store.tidyAll()
        #expect(Array(store.view.records()).count == 1 && store.view.eventCount == 1)
    }

    @Test func writesChangeInPlaceWhatNoViewShares() throws {
        let store = try filledStore()
        func root() -> ObjectIdentifier { ObjectIdentifier(store.view.space.tree.root) }
        let before = root()
        let txn = TxnRequest(
            compare: [Compare(result: .greater, key: bytes("k1"), rangeEnd: bytes("k2"))],
            success: [.range(RangeRequest(key: [0], rangeEnd: [0], limit: 1)), .put(put("k1"))])
        for command in [.put(put("k1")), .txn(txn), .deleteRange(deletion("k10", to: "k100"))]
            as [V3Command]
        {
            try store.run(command)
            #expect(root() == before)
        }
    }
}
