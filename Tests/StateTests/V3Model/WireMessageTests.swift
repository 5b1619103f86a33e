import Platform
import Testing
import V3Model

@Suite struct WireMessageTests {
    private func bytes(_ hex: String) -> [UInt8] {
        hex.split(separator: " ").compactMap { UInt8($0, radix: 16) }
    }

    private let txn = TxnRequest(
        compare: [Compare(target: .mod, key: [0x6b], operand: .modRevision(0), rangeEnd: [0])],
        success: [.put(PutRequest(key: [0x6b], value: [1], lease: -1)), .txn(TxnRequest())],
        failure: [.range(RangeRequest(key: [0x6b], sortOrder: .descend))])

    @Test func writesAChoiceEvenIfItIsZero() throws {
        let expected = bytes(
            "0a 0b 10 02 1a 01 6b 30 00 82 04 01 00 "
                + "12 13 12 11 0a 01 6b 12 01 01 18 ff ff ff ff ff ff ff ff ff 01 12 02 22 00 "
                + "1a 07 0a 05 0a 01 6b 28 02")
        #expect(txn.encoded() == expected)
        #expect(try TxnRequest.decode(expected) == txn)
    }

    @Test(arguments: ["28 01 28 00", "2a 02 01 00"])
    func readsListsPackedOrNot(hex: String) throws {
        #expect(try WatchCreateRequest.decode(bytes(hex)).filters == [.noDelete, .noPut])
    }

    @Test func takesTheLastValueAndSkipsUnknownFields() throws {
        let request = try RangeRequest.decode(bytes("18 01 f8 07 09 18 02 28 09"))
        #expect(request == RangeRequest(limit: 2, sortOrder: .unknown))
        #expect(throws: MessageError.self) { try RangeRequest.decode(bytes("08 01")) }
    }

    @Test(arguments: [0, 1, 127, 128, 20_000])
    func aKeyValueHasOneEncoding(keyCount: Int) throws {
        let key = [UInt8](repeating: 7, count: keyCount)
        let kv = KeyValue(key: key, modRevision: 300, version: 2, value: [9], lease: -5)
        #expect(Array(kv.key) == key && kv.value == [9] && kv.lease == -5)
        #expect([kv.createRevision, kv.modRevision, kv.withoutValue.version] == [0, 300, 2])
        #expect(try KeyValue.decode(bytes("10 00 20 63") + kv.bytes) == kv)
    }

    @Test func entriesKeepTheirCommands() throws {
        for command: V3Command in [.txn(txn), .auth(.enable), .auth(.userDelete(.init(name: "a")))]
        {
            let entry = V3Entry(command, by: Caller(username: "u", authRevision: 3))
            #expect(try V3Entry.decode(entry.encoded()) == entry)
        }
    }

    /// A committed entry that cannot be decoded stops every member.
    @Test func theDeepestRequestFitsIntoAnEntry() throws {
        let deepest = (0..<132).reduce(TxnRequest()) { inner, _ in .init(success: [.txn(inner)]) }
        _ = try TxnRequest.decode(deepest.encoded())
        _ = try V3Entry.decode(V3Entry(.txn(deepest)).encoded())
        #expect(throws: MessageError.tooDeep) {
            try RequestOp.decode(RequestOp.txn(deepest).encoded())
        }
    }

    @Test func mergesAMessageThatComesInParts() throws {
        let (key, value) = (PutRequest(key: [1], lease: 1), PutRequest(value: [2], lease: 3))
        let parts = RequestOp.put(key).encoded() + RequestOp.put(value).encoded()
        #expect(try RequestOp.decode(parts) == .put(PutRequest(key: [1], value: [2], lease: 3)))
        let other = RequestOp.range(RangeRequest(rangeEnd: [0]))
        #expect(try RequestOp.decode(parts + other.encoded()) == other)

        let first = PutResponse(header: ResponseHeader(clusterID: 1), prevKv: KeyValue(key: [1]))
        let second = PutResponse(
            header: ResponseHeader(revision: 2), prevKv: KeyValue(key: [], value: [2]))
        let merged = try PutResponse.decode(first.encoded() + second.encoded())
        #expect(merged.header == ResponseHeader(clusterID: 1, revision: 2))
        #expect(merged.prevKv == KeyValue(key: [1], value: [2]))
    }

    @Test func limitsDepthAndParts() {
        let deep = (0..<140).reduce(TxnRequest()) { inner, _ in TxnRequest(success: [.txn(inner)]) }
        #expect(throws: MessageError.tooDeep) { try TxnRequest.decode(deep.encoded()) }
        #expect(throws: MessageError.tooManyParts) {
            try txn.encoded().withUnsafeBytes { try TxnRequest.decode($0, partsMax: 3) }
        }
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func whatDamagedBytesDecodeToSurvivesARoundTrip(seed: UInt64) throws {
        var (random, decodedCount) = (SplitMix64(seed: seed), 0)
        for _ in 0..<2000 {
            var data = V3Entry(.txn(txn)).encoded()
            data[Int.random(in: data.indices, using: &random)] = .random(
                in: 0...255, using: &random)
            guard let entry = try? V3Entry.decode(data) else { continue }
            #expect(try V3Entry.decode(entry.encoded()) == entry)
            decodedCount += 1
        }
        #expect(decodedCount > 100)
    }

    @Test func aPrefixEndsAfterItsLastKey() {
        #expect(KeyRange(prefix: [1, 0xff]).end == [2] && KeyRange(prefix: [0xff]).isOpenEnded)
        #expect(KeyRange(prefix: []) == .all && KeyRange(key: [2], end: [2]).isEmpty)
        let range = KeyRange(prefix: [1])
        #expect(range.contains([1, 0xff]) && !range.contains([2]) && !range.contains([0]))
    }
}
