import ProcessSupport
import Testing
import V3Model

/// The API server of Kubernetes 1.37 lists by RangeStream, and relies on these properties.
@Suite(.serialized) struct KubernetesListTests {
    private func messages(_ request: RangeRequest, _ keys: KeysClient) throws -> [RangeResponse] {
        let stream = try keys.grpc.open("/etcdserverpb.KV/RangeStream")
        try stream.send(request)
        stream.closeSending()
        var messages: [RangeResponse] = []
        while let next: RangeStreamResponse = try stream.receive(timeout: .seconds(30)) {
            messages.append(next.rangeResponse)
        }
        return messages
    }

    /// The limits end a page at each position in a message.
    @Test(arguments: [8, 30_000, 70_000])
    func onlyTheLastMessageHasTheTotalsAndNoneIsEmpty(valueBytes: Int) throws {
        let keys = try KeysCluster().keys
        try keys.fill("k", count: 9, valueBytes: valueBytes)
        // Deleted keys at the end must not cause an empty message.
        try keys.put("kz")
        let revision = try keys.delete(prefix: "kz").header.revision
        let all = try keys.range(RangeRequest(prefix: "k")).kvs
        for limit in 0...10 {
            let page = try messages(RangeRequest(prefix: "k", limit: Int64(limit)), keys)
            let last = try #require(page.last)
            #expect(last.header.revision == revision && last.count == 9)
            #expect(last.more == (1...8).contains(limit))
            #expect(page.allSatisfy { !$0.kvs.isEmpty })
            #expect(page.dropLast().allSatisfy { $0 == RangeResponse(kvs: $0.kvs) })
            #expect(page.flatMap(\.kvs) == Array(all.prefix(limit == 0 ? 9 : limit)))
        }
        let none = try messages(RangeRequest(prefix: "none", limit: 5), keys)
        #expect(none.map(\.header.revision) == [revision])
        #expect(none.allSatisfy { $0.kvs.isEmpty && $0.count == 0 && !$0.more })
    }

    /// Code 12 instead of these errors would switch the API server to Range for ten minutes.
    @Test func aListContinuesAtItsRevisionUntilACompaction() throws {
        let keys = try KeysCluster().keys
        try keys.fill("k", count: 9)
        let all = try keys.range(RangeRequest(prefix: "k"))
        let newest = try keys.delete(prefix: "k").header.revision
        var request = RangeRequest(prefix: "k", limit: 3, revision: all.header.revision)
        request.key = Array(all.kvs[2].key) + [0]
        let page = try #require(try messages(request, keys).last)
        #expect(page.kvs == Array(all.kvs[3..<6]) && page.count == 6 && page.more)
        try keys.compact(newest)
        #expect(throws: V3Error.compacted) { try messages(request, keys) }
        request.revision = newest + 1
        #expect(throws: V3Error.futureRevision) { try messages(request, keys) }
    }
}
