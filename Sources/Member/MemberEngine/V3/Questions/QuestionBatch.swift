package import RaftModel

/// The questions of one member's turn.
///
/// A batch and its answers travel as a read index and its response, with the purpose `.questions`.
/// They are sent only once v3 is on, so every member knows them:
///
///                          index    context
///     readIndex            number   for each question: kind (1) | subject (8)
///     readIndexResponse    number   for each question: answer (8)
///
/// Sizes are bytes, and numbers big-endian. The kinds are 1 for `renewLease`, 2 for `timeOfLease`
/// and 3 for `isCaughtUp`.
package struct QuestionBatch: Equatable, Sendable {
    package static let countMax = 4096

    package let asker: MemberID
    /// Differs from those of the asker's other batches, also of its earlier starts.
    package let number: UInt64
    package let questions: [LeaderQuestion]

    package init(asker: MemberID, number: UInt64, questions: [LeaderQuestion]) {
        (self.asker, self.number, self.questions) = (asker, number, questions)
    }

    /// Returns nil if the message is malformed.
    package init?(_ message: Message) {
        let bytes = message.context
        guard bytes.count % 9 == 0, bytes.count / 9 <= Self.countMax else { return nil }
        var questions: [LeaderQuestion] = []
        for start in stride(from: 0, to: bytes.count, by: 9) {
            let subject = Self.number(in: bytes, at: start + 1)
            switch bytes[start] {
            case 1: questions.append(.renewLease(subject))
            case 2: questions.append(.timeOfLease(subject))
            case 3: questions.append(.isCaughtUp(MemberID(UInt64(bitPattern: subject))))
            default: return nil
            }
        }
        self.init(asker: message.from, number: message.index, questions: questions)
    }

    package func message(to leader: MemberID, term: UInt64) -> Message {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(9 * questions.count)
        for question in questions {
            let (kind, subject): (UInt8, Int64) =
                switch question {
                case .renewLease(let id): (1, id)
                case .timeOfLease(let id): (2, id)
                case .isCaughtUp(let member): (3, Int64(bitPattern: member.rawValue))
                }
            bytes.append(kind)
            Self.append(subject, to: &bytes)
        }
        var message = Message(
            .readIndex, to: leader, from: asker, term: term, index: number, context: bytes)
        message.readPurpose = .questions
        return message
    }

    package func response(_ answers: [Int64], from leader: MemberID, term: UInt64) -> Message {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(8 * answers.count)
        for answer in answers { Self.append(answer, to: &bytes) }
        var message = Message(
            .readIndexResponse, to: asker, from: leader, term: term, index: number, context: bytes)
        message.readPurpose = .questions
        return message
    }

    /// Returns nil if the response is malformed.
    package static func answers(in response: Message) -> [Int64]? {
        let bytes = response.context
        guard bytes.count % 8 == 0, bytes.count / 8 <= countMax else { return nil }
        return stride(from: 0, to: bytes.count, by: 8).map { number(in: bytes, at: $0) }
    }

    private static func append(_ number: Int64, to bytes: inout [UInt8]) {
        withUnsafeBytes(of: number.bigEndian) { bytes.append(contentsOf: $0) }
    }

    private static func number(in bytes: [UInt8], at start: Int) -> Int64 {
        bytes.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: start, as: Int64.self).bigEndian }
    }
}
