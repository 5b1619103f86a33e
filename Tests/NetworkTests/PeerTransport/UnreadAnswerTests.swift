import Addresses
import Foundation
import NIOCore
import ProcessSupport
import Sockets
import Testing

@testable import HTTPServer
@testable import PeerTransport

/// A caller sends many requests to the peer port before it reads an answer.
@Suite(.timeLimit(.minutes(3 * Patience.factor))) struct UnreadAnswerTests {
    private static let request = "GET /version HTTP/1.1\r\nHost: x\r\n\r\n"

    @Test func aHalfClosedCallerGetsAllAnswers() async throws {
        try await withNodes(1) { nodes in
            let answers = try await answers(to: 2000, from: nodes[0])
            #expect(answers.count == 2000)
        }
    }

    @Test func tooManyUnreadAnswersEndTheConnection() async throws {
        try await withNodes(1, change: { $0.bounds.answerQueueBytesMax = 16 << 10 }) { nodes in
            let answers = try await answers(to: 2000, from: nodes[0])
            #expect(answers.count < 2000)
            #expect(answers.firstIndex { $0.contains("Connection: close") } == answers.count - 1)
        }
    }

    /// Sends the requests and ends the output. Reads only when the member has read all requests.
    private func answers(to count: Int, from node: TestMember) async throws -> [String] {
        let (caller, served) = try await connect(to: node)
        try await caller.stopReading()
        try await caller.write(String(repeating: Self.request, count: count))
        try await caller.endOutput()
        try await eventually("the requests have arrived") { try await caller.isDelivered() }
        try await eventually("the member has read them") {
            try await node.run { _ in KernelQueues(of: served)?.hasUnreadInput != true }
        }
        try await caller.resumeReading()
        try await eventually("the last answer") { caller.isClosed }
        let answers = Array(caller.text.components(separatedBy: "HTTP/1.1 200 OK").dropFirst())
        #expect(answers.allSatisfy { $0.hasSuffix("}") }, "an answer is cut short")
        return answers
    }

    /// Returns both ends of a connection whose buffers have fixed sizes. A send buffer that the
    /// kernel sizes can grow until it holds all answers.
    private func connect(to node: TestMember) async throws -> (RawConnection, served: any Channel) {
        let transport = try await node.run { NIOLoopBound($0, eventLoop: node.loop) }
        let accepted = node.loop.makePromise(of: (any Channel).self)
        let url = EndpointURL(scheme: .http, host: "127.0.0.1", port: 0)
        let listener = try await Listener.bind(url, on: node.loop) { channel in
            try channel.syncOptions?.setOption(.socketOption(.so_sndbuf), value: 8192)
            try PeerServerHandler.install(on: channel, transport.value, isSecure: false)
            accepted.succeed(channel)
        }.get()
        defer { _ = listener.close() }
        let caller = try await RawConnection.open(listener.url, isNarrow: true)
        return (caller, try await accepted.futureResult.get())
    }
}
