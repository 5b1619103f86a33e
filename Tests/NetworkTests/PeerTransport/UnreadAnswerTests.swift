import Foundation
import ProcessSupport
import Testing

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

    /// Sends the requests and ends the output. Reads only when the member has handled both.
    private func answers(to count: Int, from node: TestMember) async throws -> [String] {
        let caller = try await RawConnection.open(node.url, isNarrow: true)
        try await caller.stopReading()
        try await caller.write(String(repeating: Self.request, count: count))
        try await caller.endOutput()
        // Each answer takes a turn of the member's event loop, which also reads the caller's input.
        let other = try await RawConnection.open(node.url)
        for turn in 1...20 {
            try await other.write(Self.request)
            try await eventually("answer \(turn)") { Self.answers(in: other).count == turn }
        }
        await other.close()
        try await caller.resumeReading()
        try await eventually("the last answer") { caller.isClosed }
        let answers = Self.answers(in: caller)
        #expect(answers.allSatisfy { $0.hasSuffix("}") }, "an answer is cut short")
        return answers
    }

    private static func answers(in connection: RawConnection) -> [String] {
        Array(connection.text.components(separatedBy: "HTTP/1.1 200 OK").dropFirst())
    }
}
