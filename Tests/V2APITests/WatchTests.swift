import ClientPort
import HTTPServer
import MemberEngine
import NIOCore
import NIOPosix
import ProcessSupport
import RouteServer
import StateMachine
import TestSupport
import Testing
import V2API
import V2Store

/// Watches over loopback sockets.
@Suite struct WatchTests {
    private func withNode(
        _ configuration: ClientServerConfiguration = ClientServerConfiguration(),
        _ body: (SingleNode, HTTPConnection) throws -> Void
    ) throws {
        try SingleNode.with(configuration) { try body($0, HTTPConnection(port: $0.port)) }
    }

    private func get(_ target: String, version: String = "1.1") -> String {
        "GET \(target) HTTP/\(version)\r\nHost: h\r\n\r\n"
    }

    /// Waits until the store has `count` watchers.
    private func waitForWatchers(_ count: UInt64, _ node: SingleNode) throws {
        for _ in 0..<100_000 {
            let watchers = try node.onLoop { engine, _ in engine.state.v2Store.statistics.watchers }
            if watchers == count { return }
        }
        Issue.record("the store never has \(count) watchers")
    }

    @Test func headersComeBeforeTheEventAndTheConnectionGoesOn() throws {
        try withNode { node, writer in
            let watcher = try HTTPConnection(port: node.port)
            try watcher.send(get("/v2/keys/w?wait=true") + get("/v2/keys/w"))
            let head = try watcher.head()
            #expect(head.status == 200)
            #expect(head["Transfer-Encoding"] == "chunked")
            #expect(head["Content-Length"] == nil)
            #expect(watcher.isSilent(milliseconds: 50))
            let written = try writer.request("PUT", "/v2/keys/w", form: "value=1")
            #expect(try watcher.chunk() == written.body)
            #expect(try watcher.chunk() == nil)
            // The pipelined read came after the watch.
            #expect(try watcher.response().text.contains(#""action":"get""#))
            try waitForWatchers(0, node)
        }
    }

    /// Watchers are notified in batches. Each still gets every event once and in order.
    @Test func manyWatchersAreToldInTurn() throws {
        try withNode { node, writer in
            let watchers = try (0..<300).map { n in
                let watcher = try HTTPConnection(port: node.port)
                let stream = n % 3 == 0 ? "" : "&stream=true"
                try watcher.send(get("/v2/keys/m?wait=true&recursive=true" + stream))
                _ = try watcher.head()
                return watcher
            }
            let written = try (0..<20).map { round in
                try writer.request("PUT", "/v2/keys/m/\(round)", form: "value=\(round)").body
            }
            for (n, watcher) in watchers.enumerated() {
                if n % 3 == 0 {
                    #expect(try watcher.chunk() == written[0])
                    #expect(try watcher.chunk() == nil)
                } else {
                    for body in written { #expect(try watcher.chunk() == body) }
                }
            }
        }
    }

    /// With a send for each event, a hundred streams of a busy directory fall seconds behind.
    @Test(arguments: [false, true])
    func eventsOfABurstShareSends(hasLargeEvents: Bool) throws {
        try withNode { node, writer in
            let watchers = try (0..<40).map { _ in
                let watcher = try HTTPConnection(port: node.port)
                try watcher.send(get("/v2/keys/m?wait=true&recursive=true&stream=true"))
                _ = try watcher.head()
                return watcher
            }
            let puts = (0..<60).map { n in
                let value = String(repeating: "v", count: hasLargeEvents && n % 20 == 9 ? 1500 : 1)
                return "PUT /v2/keys/m/\(n)?value=\(value) HTTP/1.1\r\nHost: h\r\n\r\n"
            }
            try writer.send(puts.joined())
            let written = try puts.map { _ in try writer.response().body }
            for watcher in watchers {
                for body in written { #expect(try watcher.chunk() == body) }
                #expect((2...puts.count / 2).contains(watcher.receivedSegmentCount))
            }
        }
    }

    /// A stopping member delivers queued notifications before it ends the watches.
    @Test func theEndWaitsForThoseThatAreToBeTold() throws {
        let node = try SingleNode(on: MultiThreadedEventLoopGroup.singleton.next())
        try Readiness.wait(node.port)
        let watchers = try (0..<300).map { _ in
            let watcher = try HTTPConnection(port: node.port)
            try watcher.send(get("/v2/keys/m?wait=true&stream=true"))
            _ = try watcher.head()
            return watcher
        }
        let written = try HTTPConnection(port: node.port).request(
            "PUT", "/v2/keys/m", form: "value=1")
        try node.stop()
        for watcher in watchers { #expect(try watcher.chunk() == written.body) }
    }

    @Test func streamsGoOn() throws {
        try withNode { node, writer in
            let watcher = try HTTPConnection(port: node.port)
            try watcher.send(get("/v2/keys/s?wait=true&stream=true&recursive=true"))
            _ = try watcher.head()
            for round in 0..<50 {
                let written = try writer.request(
                    "PUT", "/v2/keys/s/\(round % 7)", form: "value=\(round)")
                #expect(try watcher.chunk() == written.body)
            }
        }
    }

    @Test func manyWatchersGetTheSameBytes() throws {
        try withNode { node, writer in
            let kinds = ["wait=true", "wait=true&stream=true", "wait=true&recursive=true"]
            let watchers = try (0..<30).map { _ in try HTTPConnection(port: node.port) }
            for (index, watcher) in watchers.enumerated() {
                try watcher.send(get("/v2/keys/m?\(kinds[index % 3])"))
                _ = try watcher.head()
            }
            let written = try writer.request("PUT", "/v2/keys/m", form: "value=1")
            for watcher in watchers { #expect(try watcher.chunk() == written.body) }
            try waitForWatchers(10, node)
        }
    }

    @Test func historyIsAnsweredAtOnce() throws {
        try withNode { node, client in
            let first = try client.request("PUT", "/v2/keys/h", form: "value=1")
            let second = try client.request("PUT", "/v2/keys/h", form: "value=2")
            let index = try #require(first["X-Etcd-Index"])
            let past = try client.request("GET", "/v2/keys/h?wait=true&waitIndex=\(index)")
            #expect(past.body == first.body)
            #expect(past["X-Etcd-Index"] == second["X-Etcd-Index"])
        }
    }

    @Test func http10WatchersGetThePlainEvent() throws {
        try withNode { node, writer in
            let watcher = try HTTPConnection(port: node.port)
            try watcher.send(get("/v2/keys/o?wait=true", version: "1.0"))
            let head = try watcher.head()
            #expect(head["Transfer-Encoding"] == nil)
            let written = try writer.request("PUT", "/v2/keys/o", form: "value=1")
            #expect(try watcher.rest() == written.body)
        }
    }

    @Test func hangingUpCancels() throws {
        try withNode { node, _ in
            var watchers: [HTTPConnection] = []
            for _ in 0..<10 {
                let watcher = try HTTPConnection(port: node.port)
                try watcher.send(get("/v2/keys/x?wait=true"))
                _ = try watcher.head()
                watchers.append(watcher)
            }
            try waitForWatchers(10, node)
            watchers[0].endOutput()
            watchers.removeLast(5)
            try waitForWatchers(4, node)
        }
    }

    /// Clients treat a complete answer without an event as an error or as the end of the watch. A
    /// truncated answer makes them fail over to another member.
    @Test func stoppingCutsWatchesOff() throws {
        try withNode { node, _ in
            var watchers: [HTTPConnection] = []
            for target in ["/v2/keys/x?wait=true", "/v2/keys/x?wait=true&stream=true"] {
                let watcher = try HTTPConnection(port: node.port)
                try watcher.send(get(target))
                _ = try watcher.head()
                watchers.append(watcher)
            }
            let idle = try HTTPConnection(port: node.port)
            _ = try idle.request("GET", "/version")
            try node.onLoop { _, server in server.stop() }
            for watcher in watchers {
                #expect(throws: HTTPConnectionError.self) { try watcher.chunk() }
                #expect(watcher.hasEnded)
            }
            #expect(idle.endsWithin(milliseconds: 20_000))
            try waitForWatchers(0, node)
        }
    }

    /// An HTTP/1.0 body ends with the connection, so a clean close would look like success.
    @Test func stoppingResetsWatchesOfHTTP10() throws {
        try withNode { node, _ in
            let watcher = try HTTPConnection(port: node.port)
            try watcher.send(get("/v2/keys/x?wait=true", version: "1.0"))
            _ = try watcher.head()
            try node.onLoop { _, server in server.stop() }
            #expect(watcher.endsWithin(milliseconds: 20_000))
            #expect(watcher.wasReset)
        }
    }

    @Test func aStreamFromThePastGoesOnWithLiveEvents() throws {
        try withNode { node, writer in
            let written = try (0..<3).map { n in
                try writer.request("PUT", "/v2/keys/p", form: "value=\(n)")
            }
            let index = try #require(written[0]["X-Etcd-Index"])
            let watcher = try HTTPConnection(port: node.port)
            try watcher.send(get("/v2/keys/p?wait=true&stream=true&waitIndex=\(index)"))
            _ = try watcher.head()
            for answer in written { #expect(try watcher.chunk() == answer.body) }
            let live = try writer.request("PUT", "/v2/keys/p", form: "value=live")
            #expect(try watcher.chunk() == live.body)
            #expect(watcher.isSilent(milliseconds: 50))
        }
    }

    @Test func aStreamSaysOnRequestWhetherItHasAPast() throws {
        try withNode { node, writer in
            let written = try writer.request("PUT", "/v2/keys/p/a", form: "value=1")
            let index = try #require(written["X-Etcd-Index"].flatMap { Int($0) })
            for key in ["p/_hidden", "q"] { _ = try writer.request("PUT", "/v2/keys/\(key)") }
            func hasPast(_ query: String) throws -> String? {
                let watcher = try HTTPConnection(port: node.port)
                try watcher.send(get("/v2/keys/p?wait=true&recursive=true&stream=true&\(query)"))
                return try watcher.head()["X-Kvd-Has-Past"]
            }
            #expect(try hasPast("waitIndex=\(index)&hasPast=true") == "true")
            #expect(try hasPast("waitIndex=\(index + 1)&hasPast=true") == "false")
            #expect(try hasPast("hasPast=true") == "false")
            #expect(try hasPast("waitIndex=\(index)") == nil)
        }
    }

    /// The history far exceeds one batch and the socket buffers, and writes arrive while it is
    /// sent.
    @Test func aLongPastIsToldWithoutGapOrRepeat() throws {
        try withNode { node, writer in
            let value = String(repeating: "v", count: 32 << 10)
            let first = try writer.request("PUT", "/v2/keys/p", form: "value=0-\(value)")
            var written = [first.body]
            func write() throws {
                let form = "value=\(written.count)-\(value)"
                written.append(try writer.request("PUT", "/v2/keys/p", form: form).body)
            }
            for _ in 0..<300 { try write() }
            let index = try #require(first["X-Etcd-Index"])
            let watchers = try (0..<3).map { _ in
                let watcher = try HTTPConnection(port: node.port)
                try watcher.send(get("/v2/keys/p?wait=true&stream=true&waitIndex=\(index)"))
                _ = try watcher.head()
                return watcher
            }
            for _ in 0..<20 { try write() }
            var told = 0
            for body in written {
                for watcher in watchers { #expect(try watcher.chunk() == body) }
                told += 1
                if told == 200 { try write() }
            }
            let last = written[written.count - 1]
            for watcher in watchers { #expect(try watcher.chunk() == last) }
        }
    }

    /// A slow stream ends with an error if the history drops events that it has not received.
    @Test func aPastThatIsDroppedMeanwhileEndsTheStream() throws {
        try withNode { node, writer in
            let value = String(repeating: "v", count: 256 << 10)
            let first = try writer.request("PUT", "/v2/keys/p", form: "value=0-\(value)")
            for _ in 0..<100 {
                _ = try writer.request("PUT", "/v2/keys/p", form: "value=\(value)")
            }
            let index = try #require(first["X-Etcd-Index"])
            let watcher = try HTTPConnection(port: node.port)
            try watcher.send(get("/v2/keys/p?wait=true&stream=true&waitIndex=\(index)"))
            _ = try watcher.head()
            // This member's history holds 1,000 events.
            for n in 0..<1000 {
                _ = try writer.request("PUT", "/v2/keys/p", form: "value=\(n)")
            }
            var last: [UInt8] = []
            while let chunk = try watcher.chunk() { last = chunk }
            let text = String(decoding: last, as: UTF8.self)
            #expect(text.hasPrefix(#"{"errorCode":401,"#), "\(text.prefix(200))")
            try waitForWatchers(0, node)
        }
    }

    /// A stream may have more unsent bytes than the limit for pipelined answers.
    @Test func aStreamMayBeBehind() throws {
        var configuration = ClientServerConfiguration()
        configuration.http.pipelinedBytesMax = 1024
        configuration.connections.unreadAnswerTimeout = .milliseconds(10)
        try withNode(configuration) { node, writer in
            let slow = try HTTPConnection(port: node.port)
            try slow.send(get("/v2/keys/big?wait=true&stream=true"))
            _ = try slow.head()
            // The data exceeds the socket buffers.
            let form = "noValueOnSuccess=true&value=" + String(repeating: "v", count: 1 << 20)
            for _ in 0..<20 {
                #expect(try writer.request("PUT", "/v2/keys/big", form: form).status < 300)
            }
            for _ in 0..<20 { #expect(try slow.chunk()?.count ?? 0 > 1 << 20) }
        }
    }

    /// Small events go straight to the socket, and large or late ones through the channel's queue.
    @Test func smallEventsDoNotOvertakeQueuedOnes() throws {
        try withNode { node, writer in
            let slow = try HTTPConnection(port: node.port)
            try slow.send(get("/v2/keys/d?wait=true&stream=true&recursive=true"))
            _ = try slow.head()
            var readCount = 0
            func read() throws {
                let start = String(decoding: try slow.chunk()?.prefix(80) ?? [], as: UTF8.self)
                #expect(start.contains("\"key\":\"/d/\(readCount)\""))
                readCount += 1
            }
            for number in 0..<30 {
                let value = String(repeating: "v", count: number % 3 == 1 ? 1 << 20 : 1)
                _ = try writer.request("PUT", "/v2/keys/d/\(number)", form: "value=\(value)")
                // The socket has room again while the queue still holds bytes.
                if number > 20 { try read() }
            }
            while readCount < 30 { try read() }
        }
    }
}
