import MemberEngine
import RaftModel

extension FuzzTarget {
    static let questions = FuzzTarget(
        "questions", "keepalives that a follower passes to the leader, and their answers"
    ) { input in
        let message = Message(.readIndex, from: MemberID(1), context: Array(input))
        if let answers = QuestionBatch.answers(in: message) {
            let batch = QuestionBatch(asker: message.from, number: 0, questions: [])
            let again = batch.response(answers, from: MemberID(2), term: 1)
            try require(again.context == message.context, "\(answers) have other bytes")
        }
        guard let batch = QuestionBatch(message) else { return false }
        let again = batch.message(to: MemberID(2), term: 1)
        try require(again.context == message.context, "\(batch) has other bytes")
        return true
    }
}
