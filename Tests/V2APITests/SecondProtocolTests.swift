import HTTPServer
import MemberEngine
import ProcessSupport
import StateMachine
import TestSupport
import Testing
import V2API
import V2Store

@testable import ClientPort

/// `LineProtocol` and v2 on one port, with and without client threads.
@Suite struct SecondProtocolTests {
    private func withNode(
        _ threads: Int, connectionsMax: Int = 100, _ body: (SingleNode) throws -> Void
    ) throws {
        var configuration = ClientServerConfiguration()
        configuration.connections.connectionsMax = connectionsMax
        configuration.connections.idleBeforeEviction = .seconds(3600)
        try SingleNode.with(configuration, clientThreads: threads) { node in
            try node.add(LineProtocol())
            try body(node)
        }
    }

    private func answer(_ connection: HTTPConnection) throws -> String {
        String(decoding: try connection.chunk() ?? [], as: UTF8.self)
    }

    /// Returns the index of the write.
    private func put(_ key: String, by v2: HTTPConnection) throws -> String {
        try v2.send("PUT /v2/keys/\(key)?value=1 HTTP/1.1\r\nHost: h\r\n\r\n")
        return try #require(try v2.response()["X-Etcd-Index"])
    }

    @Test(arguments: [0, 2]) func v2ReadsAndWatchesItsWrite(threads: Int) throws {
        try withNode(threads) { node in
            let v2 = try HTTPConnection(port: node.port)
            try v2.send("GET /v2/keys/a?wait=true HTTP/1.1\r\nHost: h\r\n\r\n")
            let head = try v2.head()
            let lines = try HTTPConnection(port: node.port)
            // The preface may come in parts.
            try lines.send(String(LineProtocol.greeting.prefix(3)))
            #expect(lines.isSilent(milliseconds: 20))
            try lines.send(LineProtocol.greeting.dropFirst(3) + "PUT a fromLines\n")
            let written = try answer(lines)
            #expect(String(decoding: try v2.body(of: head), as: UTF8.self).contains("fromLines"))
            let read = try v2.request("GET", "/v2/keys/a")
            #expect(read.text.contains(#""value":"fromLines""#))
            #expect(written == "written \(read["X-Etcd-Index"] ?? "")")
        }
    }

    @Test(arguments: [0, 2]) func oneConnectionHoldsTwoWatches(threads: Int) throws {
        try withNode(threads) { node in
            let lines = try HTTPConnection(port: node.port)
            try lines.send(LineProtocol.greeting + "WATCH a\nWATCH b\n")
            #expect(try [answer(lines), answer(lines)] == ["watching a", "watching b"])
            let v2 = try HTTPConnection(port: node.port)
            let events = try ["b", "a", "b"].map { "\($0) \(try put($0, by: v2))" }
            #expect(try events.map { _ in try answer(lines) } == events)

            // The new watch gets the index of the ended one, and none of its events.
            try lines.send("UNWATCH a\nWATCH c\n")
            #expect(try [answer(lines), answer(lines)] == ["ended a", "watching c"])
            let later = try ["a", "c", "b"].map { "\($0) \(try put($0, by: v2))" }
            #expect(try [answer(lines), answer(lines)] == Array(later.dropFirst()))
            #expect(try node.onLoop { engine, _ in engine.state.v2Store.watchersCount } == 2)
            withExtendedLifetime(lines) {}
        }
    }

    @Test(arguments: [0, 2]) func theLimitCountsAllProtocols(threads: Int) throws {
        try withNode(threads, connectionsMax: 2) { node in
            func waitForConnections(_ count: Int) throws {
                try waitUntil("\(count) connections") {
                    try node.onLoop { _, port in port.connections.open } == count
                }
            }
            try waitForConnections(0)
            let lines = try HTTPConnection(port: node.port)
            try lines.send(LineProtocol.greeting + "WATCH a\n")
            #expect(try answer(lines) == "watching a")
            let silent = try HTTPConnection(port: node.port)
            try waitForConnections(2)
            #expect(try HTTPConnection(port: node.port).request("GET", "/version").status == 503)
            withExtendedLifetime((lines, silent)) {}
        }
    }

    @Test(arguments: [("LINES/1\nPUT", 1), ("LINES/", nil), ("LINK /", 0), ("G", 0)])
    func thePrefaceSelectsTheProtocol(bytes: String, index: Int?) {
        #expect(ProtocolSelector.match(bytes.utf8, [[], LineProtocol().preface]) == index)
    }

    @Test func aWatchIDIsNotUsedTwice() throws {
        var ids = WatchIDs(thread: 3)
        let first = ids.make()
        ids.release(try #require(first))
        let (second, third) = (ids.make(), ids.make())
        #expect([first, second, third].map(\.?.index) == [0, 0, 1])
        #expect(second != first && second?.thread == 3)
    }
}
