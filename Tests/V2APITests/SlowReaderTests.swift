import ClientPort
import HTTPServer
import ProcessSupport
import RouteServer
import TestSupport
import Testing

@testable import V2API

/// A client that reads keeps its connection, and one that does not read loses it.
@Suite(.timeLimit(.minutes(2 * Patience.factor))) struct SlowReaderTests {
    /// More than the kernel's buffers take.
    private let value = String(repeating: "v", count: 9 << 20)

    @Test func aClosingConnectionThatIsNotReadEnds() throws {
        var configuration = ClientServerConfiguration()
        configuration.connections.unreadAnswerTimeout = .milliseconds(200)
        // The channel stays writable, so the connection begins to close at once.
        (configuration.http.pipelinedBytesMax, configuration.http.unsentBytesMax) = (
            32 << 20, 32 << 20
        )
        try SingleNode.with(configuration) { node in
            let client = try HTTPConnection(port: node.port)
            try client.send(
                "PUT /v2/keys/a HTTP/1.0\r\nContent-Type: application/x-www-form-urlencoded\r\n"
                    + "Content-Length: \(value.utf8.count + 6)\r\n\r\nvalue=\(value)")
            #expect(try client.head(within: .milliseconds(30_000 * Patience.factor)).status == 201)
            try waitUntil("the end of the connection") {
                try node.onLoop { _, port in port.connections.open } == 0
            }
            #expect(client.endsWithin(milliseconds: 10_000) && client.wasReset)
        }
    }

    @Test func anAnswerUnderWayIsNotEvicted() throws {
        var configuration = ClientServerConfiguration()
        configuration.connections.idleBeforeEviction = .zero
        configuration.connections.connectionsMax = 1
        try SingleNode.with(configuration, clientThreads: 0) { node in
            let reader = try HTTPConnection(port: node.port)
            try reader.send(
                "PUT /v2/keys/a HTTP/1.1\r\nContent-Type: application/x-www-form-urlencoded\r\n"
                    + "Host: h\r\nContent-Length: \(value.utf8.count + 6)\r\n\r\nvalue=\(value)")
            let head = try reader.head(within: .milliseconds(30_000 * Patience.factor))
            #expect(try HTTPConnection(port: node.port).response().status == 503)
            #expect(try reader.body(of: head).count > value.utf8.count)
        }
    }

    /// A backup is made while it is sent, so the unsent bytes never reach a new minimum.
    @Test func aBacklogThatRisesAndFallsIsProgress() {
        var timeouts = ConnectionTimeouts(now: 0)
        func isUnread(_ unsent: Int, second: Int64) -> Bool {
            timeouts.isAnswerUnread(unsent: unsent, ConnectionLimits(), now: second * 1_000_000_000)
        }
        let moving = (0..<200).map { isUnread($0 % 2 == 0 ? 130_000 : 250_000, second: Int64($0)) }
        #expect(!moving.contains(true))
        #expect(isUnread(250_000, second: 261))
    }
}
