import Testing
import V3Model
import V3Store

@Suite struct RequestTests {
    private static let keepValue = PutRequest(key: bytes("b"), ignoreValue: true)
    private static let deleteAll = RequestOp.deleteRange(deletion("a", to: "\0"))

    private static func nested(_ success: [RequestOp], else failure: [RequestOp] = []) -> RequestOp
    {
        .txn(TxnRequest(success: success, failure: failure))
    }

    private static let branches: [([RequestOp], V3Error?)] = [
        ([.empty], .keyNotFound),
        ([.put(put(""))], .emptyKey),
        ([.deleteRange(deletion("", to: "a"))], .emptyKey),
        ([.range(RangeRequest())], .emptyKey),
        ([.range(RangeRequest(key: [1], sortTarget: .unknown))], .invalidSortOption),
        ([.txn(TxnRequest(compare: [Compare()]))], .emptyKey),
        ([.put(PutRequest(key: [1], value: [1], ignoreValue: true))], .valueProvided),
        ([.put(PutRequest(key: [1], lease: 1, ignoreLease: true))], .leaseProvided),
        ((0..<4).map { .put(put("k\($0)")) }, nil),
        ((0..<5).map { .put(put("k\($0)")) }, .tooManyOperations),
        ([nested((0..<3).map { .put(put("k\($0)")) })], nil),
        ([nested((0..<4).map { .put(put("k\($0)")) })], .tooManyOperations),
        ([.put(put("a")), .put(put("a"))], .duplicateKey),
        ([.put(put("a")), .put(put("a")), .put(put(""))], .emptyKey),
        ([.put(put("b")), .deleteRange(deletion("a", to: "c"))], .duplicateKey),
        ([.put(put("c")), .deleteRange(deletion("a", to: "c"))], nil),
        ([.deleteRange(deletion("a")), .deleteRange(deletion("a"))], nil),
        ([nested([.put(put("a")), .put(put("a"))])], .duplicateKey),
        ([nested([.put(put("a"))], else: [.put(put("a"))])], nil),
        ([nested([.put(put("a"))]), nested([], else: [.put(put("a"))])], .duplicateKey),
        ([nested([.put(put("a"))]), nested([.deleteRange(deletion("a"))])], nil),
        ([nested([.deleteRange(deletion("a"))]), nested([.put(put("a"))])], .duplicateKey),
        ([.put(put("a")), nested([], else: [.deleteRange(deletion("a"))])], .duplicateKey),
        ([deleteAll, .put(put("b"))], nil),
        ([.put(keepValue), deleteAll], nil),
        ([deleteAll, .put(keepValue)], .duplicateKey),
        ([nested([], else: [deleteAll]), nested([.put(keepValue)])], .duplicateKey),
        ([nested([deleteAll], else: [.put(keepValue)])], nil),
    ]

    @Test(arguments: branches.indices)
    func eitherBranchIsCheckedAsByEtcd(index: Int) {
        let (branch, expected) = Self.branches[index]
        for request in [TxnRequest(success: branch), TxnRequest(failure: branch)] {
            var refusal: V3Error?
            do { try RequestCheck.check(request, operationsMax: 4) } catch { refusal = error }
            #expect(refusal == expected)
        }
    }

    /// etcd panics at this transaction, so its log can hold one.
    @Test func keepingTheValueOfAKeyJustDeletedChangesNothing() throws {
        let store = RevisionStore()
        try store.run(.put(put("b", "1")))
        let hash = store.view.contentHash
        #expect(throws: V3Error.keyNotFound) {
            try store.run(.txn(TxnRequest(success: [Self.deleteAll, .put(Self.keepValue)])))
        }
        #expect(store.view.contentHash == hash)
    }

    /// etcd loses this key, and dies at the next read.
    @Test func aKeyDeletedAndMadeAnewInOneRevisionSurvivesItsCompaction() throws {
        let store = RevisionStore()
        try store.run(
            .put(put("b", "1")), .txn(TxnRequest(success: [Self.deleteAll, .put(put("b", "2"))])))
        try store.compact(at: 3)
        store.tidyAll()
        let kv = KeyValue(
            key: bytes("b"), createRevision: 3, modRevision: 3, version: 1, value: bytes("2"))
        for view in [store.view, try store.view.rebuilt()] {
            #expect(try view.range(RangeRequest(key: bytes("b"))).kvs == [kv])
            #expect(view.changes(from: 3).map(\.kind) == [.delete, .put])
        }
    }

    @Test func aNewStoreCanBeCompactedAtZeroOnce() throws {
        let store = RevisionStore()
        #expect(throws: V3Error.compacted) { try store.compact(at: -1) }
        try store.compact(at: 0)
        #expect(throws: V3Error.compacted) { try store.compact(at: 0) }
        #expect(try store.view.rebuilt().contentHash == store.view.contentHash)
    }

    @Test func extremeRevisionsAreAnswered() throws {
        let store = RevisionStore()
        try store.run(.put(put("a")))
        #expect(store.view.changes(from: .min).nextRevision == 2)
        #expect(store.view.changes(from: .max).nextRevision == nil)
        #expect(
            store.view.count(in: .all, at: .min) == 1 && store.view.count(in: .all, at: .max) == 1)
        #expect(throws: V3Error.futureRevision) { try store.view.hashKV(at: .max) }
        #expect(throws: V3Error.futureRevision) { try store.compact(at: .max) }
        #expect(throws: V3Error.self) { try store.view.read(TxnRequest(failure: [.put(put("a"))])) }
    }

    @Test func aLeaseThatIsGrantedAgainHasAnotherNumber() throws {
        let store = RevisionStore()
        try store.run(.leaseGrant(.init(ttl: 5, id: 7)))
        let first = try #require(store.view.lease(7))
        try store.run(.leaseRevoke(.init(id: 7)), .leaseGrant(.init(ttl: 5, id: 7)))
        #expect(try #require(store.view.lease(7)).grantNumber != first.grantNumber)
    }

    @Test func theNumberOfAlarmsIsLimited() throws {
        let store = RevisionStore()
        func raise(_ id: UInt64) throws {
            try store.run(.alarm(AlarmRequest(action: .activate, memberID: id, alarm: .noSpace)))
        }
        for id in (0..<1024 as Range<UInt64>).reversed() { try raise(id) }
        try raise(5)
        #expect(throws: V3Error.self) { try raise(1024) }
    }

    /// Snapshots contain the hash, so a new release must compute the same.
    @Test func theContentHashIsFixed() throws {
        let store = RevisionStore()
        try store.run(
            .leaseGrant(.init(ttl: 5, id: 7)), .put(put("a", "a value of some length", lease: 7)),
            .put(put("b")), .deleteRange(deletion("b")),
            .alarm(AlarmRequest(action: .activate, memberID: 1, alarm: .noSpace)))
        #expect(store.view.contentHash == 11_935_239_750_968_664_542)
    }
}
