import ProcessSupport
import Testing
import V3Model

/// `V3DifferentialTests` compares the options of small requests with etcd.
@Suite(.serialized) struct KeyTests {
    @Test func writesReadsAndCompactionsSurviveAKill() throws {
        let server = try KeysCluster()
        #expect(try server.keys.range(RangeRequest(prefix: "")).header.revision == 1)
        #expect(try [server.keys.put("a", [1]), server.keys.put("a", [2])] == [2, 3])
        #expect(try server.keys.delete(prefix: "a", prevKv: true).prevKvs.map(\.value) == [[2]])
        try server.keys.compact(3)
        try server.restart()
        let old = try server.keys.range(RangeRequest(prefix: "a", revision: 3))
        #expect(old.header.revision == 4 && old.header.memberID != 0 && old.header.raftTerm != 0)
        #expect(
            old.kvs == [
                KeyValue(key: [97], createRevision: 2, modRevision: 3, version: 2, value: [2])
            ])
        for (revision, error) in [(Int64(2), V3Error.compacted), (5, .futureRevision)] {
            #expect(throws: error) {
                try server.keys.range(RangeRequest(prefix: "a", revision: revision))
            }
        }
    }

    @Test func limitsApplyToWritesAndAReadOnlyTransactionIsNotLogged() throws {
        let keys = try KeysCluster(["--max-txn-ops", "2", "--max-request-bytes", "2000"]).keys
        let large = [UInt8](repeating: 1, count: 3000)
        try keys.put("a", Array(large[..<1500]))
        #expect(throws: V3Error.requestTooLarge) { try keys.put("a", large) }
        let read = RequestOp.range(RangeRequest(key: large))
        #expect(throws: V3Error.tooManyOperations) {
            try keys.txn(TxnRequest(success: [read, read, read]))
        }
        // An entry of this size would be refused.
        #expect(try keys.txn(TxnRequest(success: [read, read])).responses.count == 2)
    }

    @Test func theTransactionsThatKillEtcdDoNoHarm() throws {
        let server = try KeysCluster()
        try server.keys.put("k", [1])
        let deleteAll = RequestOp.deleteRange(DeleteRangeRequest(key: [97], rangeEnd: [0]))
        #expect(throws: V3Error.self) {
            try server.keys.txn(
                TxnRequest(success: [deleteAll, .put(PutRequest(key: [107], ignoreValue: true))]))
        }
        #expect(try server.keys.range(RangeRequest(key: [107])).kvs.map(\.value) == [[1]])
        let anew = TxnRequest(success: [deleteAll, .put(PutRequest(key: [107], value: [2]))])
        try server.keys.compact(server.keys.txn(anew).header.revision)
        let expected = KeyValue(
            key: [107], createRevision: 3, modRevision: 3, version: 1, value: [2])
        #expect(try server.keys.range(RangeRequest(key: [107])).kvs == [expected])
        try server.restart()
        #expect(try server.keys.range(RangeRequest(key: [107])).kvs == [expected])
    }

    @Test func largeResponsesEqualTheirPages() throws {
        let keys = try KeysCluster().keys
        try keys.fill("k", count: 2500, valueBytes: 200)
        let revision = try keys.put("k-")
        let all = try stride(from: 0, to: 2500, by: 500).flatMap { first in
            var page = RangeRequest(prefix: "k", limit: 500)
            page.key = Array(KeysClient.name("k", first).utf8)
            return try keys.range(page).kvs
        }
        #expect(all.map(\.name) == (0..<2500).map { KeysClient.name("k", $0) })
        try keys.put(KeysClient.name("k", 7))

        let whole = RangeRequest(prefix: "k1", revision: revision)
        var (limited, sorted, filtered) = (whole, whole, whole)
        (limited.limit, limited.keysOnly) = (2000, true)
        (sorted.sortOrder, sorted.keysOnly) = (.descend, true)
        filtered.minModRevision = all[1200].modRevision
        let cases = [
            (whole, all), (limited, all[..<2000].map(\.withoutValue)),
            (sorted, all.reversed().map(\.withoutValue)), (filtered, Array(all[1200...])),
        ]
        let together = try keys.txn(TxnRequest(success: cases.map { .range($0.0) }))
        #expect(together.succeeded && together.responses.count == cases.count)
        for ((request, kvs), operation) in zip(cases, together.responses) {
            var response = try keys.range(request)
            #expect(response.kvs == kvs && response.count == 2500)
            #expect(response.more == (request.limit > 0))
            #expect(response.header == together.header)
            response.header = ResponseHeader(revision: revision + 1)
            #expect(operation == .range(response))
        }

        let deletion = DeleteRangeRequest(key: Array(all[8].key), rangeEnd: [108], prevKv: true)
        let nested = try keys.txn(
            TxnRequest(success: [.txn(TxnRequest(success: [.deleteRange(deletion)]))]))
        let expected = DeleteRangeResponse(
            header: ResponseHeader(revision: revision + 2), deleted: 2492, prevKvs: Array(all[8...])
        )
        #expect(
            nested.responses == [
                .txn(TxnResponse(succeeded: true, responses: [.deleteRange(expected)]))
            ])
    }

    @Test func aRangeStreamShowsOneRevisionInSeveralMessages() throws {
        let keys = try KeysCluster().keys
        try keys.fill("k", count: 1000, valueBytes: 2000)
        var request = RangeRequest(prefix: "k", limit: 900)
        let expected = try keys.range(request)
        func open() throws -> GRPCStream {
            let stream = try keys.grpc.open("/etcdserverpb.KV/RangeStream")
            try stream.send(request)
            stream.closeSending()
            return stream
        }
        let stream = try open()
        var messages: [RangeResponse] = []
        while let next: RangeStreamResponse = try stream.receive(timeout: .seconds(30)) {
            if messages.isEmpty { try keys.compact(keys.delete(prefix: "k").header.revision) }
            messages.append(next.rangeResponse)
        }
        var last = try #require(messages.last)
        last.kvs = messages.flatMap(\.kvs)
        #expect(last == expected && messages.count > 2)
        #expect(messages.dropLast().allSatisfy { $0 == RangeResponse(kvs: $0.kvs) })

        request.sortOrder = .descend
        let refusal = #expect(throws: V3Error.self) {
            let _: RangeStreamResponse? = try open().receive(timeout: .seconds(30))
        }
        #expect(refusal?.code == 12)
    }

    @Test func aRangeStreamSortsByATargetThatHasNoOrder() throws {
        let keys = try KeysCluster().keys
        for (key, value) in [("ka", "3"), ("kb", "1"), ("kc", "2")] {
            try keys.put(key, Array(value.utf8))
        }
        var request = RangeRequest(prefix: "k")
        request.sortTarget = .value
        let stream = try keys.grpc.open("/etcdserverpb.KV/RangeStream")
        try stream.send(request)
        stream.closeSending()
        let message: RangeStreamResponse? = try stream.receive(timeout: .seconds(30))
        let sorted = message?.rangeResponse.kvs.map { String(decoding: $0.key, as: UTF8.self) }
        #expect(sorted == ["kb", "kc", "ka"])
    }
}
