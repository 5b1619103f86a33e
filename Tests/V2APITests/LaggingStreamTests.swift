import ClientPort
import MemberEngine
import ProcessSupport
import RaftModel
import StateMachine
import TestSupport
import Testing
import V2API
import V2Store

/// Streams whose clients read later than the events come. The history holds 1,000 events.
@Suite struct LaggingStreamTests {
    private func stream(_ node: SingleNode, _ query: String = "") throws -> HTTPConnection {
        let stream = try HTTPConnection(port: node.port)
        let target = "/v2/keys/d?wait=true&recursive=true&stream=true" + query
        try stream.send("GET \(target) HTTP/1.1\r\nHost: h\r\n\r\n")
        _ = try stream.head()
        return stream
    }

    /// Returns the event of each write.
    private func write(_ sizes: [Int], to node: SingleNode) throws -> [[UInt8]] {
        let writer = try HTTPConnection(port: node.port)
        return try sizes.enumerated().map { n, size in
            let form = "value=" + String(repeating: "v", count: size)
            return try writer.request("PUT", "/v2/keys/d/\(n % 50)", form: form).body
        }
    }

    private func limitHistory(of node: SingleNode, toBytes bytes: Int) throws {
        try node.onLoop { engine, _ in engine.state.historyBytesMax = bytes }
    }

    /// The data exceeds the socket buffers and the cache of encoded blocks, and the history.
    @Test(arguments: [0, 2]) func streamsAtDifferentPlacesGetAllEvents(threads: Int) throws {
        try SingleNode.with(clientThreads: threads) { node in
            let (early, late) = (try stream(node), try stream(node))
            let events = try write((0..<1200).map { $0 * 7919 % 12_000 }, to: node)
            for event in events { try #require(early.chunk() == event) }
            let newcomer = try stream(node)
            let more = try write([1], to: node)
            for event in events + more { try #require(late.chunk() == event) }
            for stream in [early, newcomer] { #expect(try stream.chunk() == more[0]) }
        }
    }

    @Test(arguments: [0, 2]) func aBurstOfLargeValuesEndsNoStream(threads: Int) throws {
        try SingleNode.with(clientThreads: threads) { node in
            let stream = try stream(node)
            for event in try write([6 << 20, 9 << 20, 1, 6 << 20], to: node) {
                try #require((try stream.chunk() == event) as Bool)
            }
        }
    }

    @Test(arguments: [0, 2]) func aStreamThatFallsOffTheHistoryIsToldSo(threads: Int) throws {
        var configuration = ClientServerConfiguration()
        configuration.streamBacklogBytesMax = 1 << 20
        try SingleNode.with(configuration, clientThreads: threads) { node in
            try limitHistory(of: node, toBytes: 2 << 20)
            let (slow, fast) = (try stream(node), try stream(node))
            var events: [[UInt8]] = []
            while try node.onLoop({ engine, _ in engine.state.v2Store.watchersCount }) == 2 {
                try #require(events.count < 500)
                events += try write([200 << 10], to: node)
                try #require(fast.chunk() == events.last)
            }
            var chunks: [[UInt8]] = []
            while let chunk = try slow.chunk() { chunks.append(chunk) }
            let last = String(decoding: chunks.popLast() ?? [], as: UTF8.self)
            #expect(last.hasPrefix(#"{"errorCode":401,"#) && last.contains("fell behind"))
            #expect(events.starts(with: chunks) as Bool)
            #expect(try slow.request("GET", "/metrics").text.contains("kvd_watch_cut_total 1"))
            #expect(try write([1], to: node)[0] == fast.chunk())
        }
    }

    /// Writes 1 MiB at a time without a client thread.
    private func writeInEngine(count: Int, to node: SingleNode) throws {
        let value = [UInt8](repeating: UInt8(ascii: "v"), count: 1 << 20)
        for n in 0..<count {
            let before = try node.onLoop { engine, _ in
                let index = engine.state.storeIndex
                Request(method: .put, path: Array("/1/d/\(n)".utf8), value: value).withView {
                    engine.propose(Proposal(.v2($0)), ticket: .unanswered)
                }
                return index
            }
            try #require(node.onLoop { engine, _ in engine.state.storeIndex } > before)
        }
    }

    @Test(arguments: [4, 20]) func aStalledThreadLosesItsStreamsAtALimit(count: Int) throws {
        try SingleNode.with(clientThreads: 1) { node in
            try limitHistory(of: node, toBytes: 2 << 20)
            let (stream, poll) = (try stream(node), try HTTPConnection(port: node.port))
            try poll.send("GET /v2/keys/d/0?wait=true HTTP/1.1\r\nHost: h\r\n\r\n")
            _ = try poll.head()
            try node.withStalledClientThreads {
                try writeInEngine(count: count, to: node)
                let left = try node.onLoop { engine, _ in engine.state.v2Store.watchersCount }
                try #require(left == (count == 4 ? 1 : 0))
            }
            #expect(try poll.chunk()?.count ?? 0 > 1 << 20)
            var heads: [String] = []
            while heads.count < count, let chunk = try stream.chunk() {
                heads.append(String(decoding: chunk.prefix(200), as: UTF8.self))
            }
            if count == 20 {
                let last = heads.popLast() ?? ""
                #expect(last.hasPrefix(#"{"errorCode":401,"#) && last.contains("fell behind"))
            }
            for (n, head) in heads.enumerated() { #expect(head.contains(#""key":"/d/\#(n)""#)) }
            #expect(count == 20 || heads.count == count)
            let again = try self.stream(node)
            #expect(try write([1], to: node)[0] == again.chunk())
        }
    }

    @Test func streamsOfOneFeedBeginAtTheirOwnIndices() throws {
        try SingleNode.with { node in
            let first = try node.onLoop { engine, _ in engine.state.storeIndex } + 1
            let old = try write([1, 2], to: node)
            let streams = try (0..<5).map { try stream(node, "&waitIndex=\(first + UInt64($0))") }
            let events = try old + write([3, 4, 5], to: node)
            for (n, stream) in streams.enumerated() {
                for event in events[n...] { #expect(try stream.chunk() == event) }
            }
        }
    }

    @Test func aStreamOfHTTP10GetsNoChunksBesideOthers() throws {
        try SingleNode.with { node in
            let (new, old) = (try stream(node), try HTTPConnection(port: node.port))
            try old.send("GET /v2/keys/d?wait=true&recursive=true&stream=true HTTP/1.0\r\n\r\n")
            _ = try old.head()
            let events = try write([1, 2], to: node)
            for event in events { #expect(try new.chunk() == event) }
            // A state of another cluster ends all watches.
            try node.onLoop { engine, _ in
                engine.state.restore(engine.state.image(), monotonic: 0, isContinuation: false)
            }
            let rest = try old.rest()
            #expect(rest.starts(with: events.joined() + Array(#"{"errorCode":401,"#.utf8)))
        }
    }
}
