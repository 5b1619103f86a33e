import RaftModel

/// This member's questions that wait for the leader's answer. Times are monotonic nanoseconds.
///
/// A second copy of a question can only make a lease last longer. So a batch is sent again to each
/// new leader, and whenever its message or the response may be lost.
struct AskedQuestions {
    private struct Waiting {
        let batch: QuestionBatch
        let tickets: [Ticket]
        let deadline: Int64
        var sentAt: Int64
    }

    private let member: MemberID
    private let timeouts: Timeouts
    private let countMax: Int
    private var collecting: [(ticket: Ticket, question: LeaderQuestion, deadline: Int64)] = []
    private var waiting: [UInt64: Waiting] = [:]
    private var lastNumber: UInt64
    /// The term of the leader that has got all waiting batches.
    private var sentTerm: UInt64 = 0
    private(set) var count = 0

    init(_ configuration: EngineConfiguration, wall: Int64) {
        (member, countMax) = (configuration.member, configuration.pendingMax)
        (timeouts, lastNumber) = (Timeouts(configuration), UInt64(max(0, wall)))
    }

    /// Returns why the question is refused, or nil.
    mutating func add(_ question: LeaderQuestion, ticket: Ticket, now: Int64) -> Refusal? {
        guard count < countMax else { return .tooManyRequests(limit: countMax) }
        collecting.append((ticket, question, now + timeouts.request))
        count += 1
        return nil
    }

    /// Returns the batches to send to the leader of `term`.
    ///
    /// - Parameter repeatsOverdue: whether to look for batches that may be lost.
    mutating func takeDue(term: UInt64, repeatsOverdue: Bool, now: Int64) -> [QuestionBatch] {
        var due: [QuestionBatch] = []
        if term != sentTerm || repeatsOverdue {
            let since = term == sentTerm ? now - timeouts.election / 2 : now
            due = waiting.values.filter { $0.sentAt <= since }.map(\.batch)
            due.sort { $0.number < $1.number }
            for batch in due { waiting[batch.number]?.sentAt = now }
            sentTerm = term
        }
        for start in stride(from: 0, to: collecting.count, by: QuestionBatch.countMax) {
            let part = collecting[start...].prefix(QuestionBatch.countMax)
            lastNumber += 1
            let batch = QuestionBatch(
                asker: member, number: lastNumber, questions: part.map(\.question))
            waiting[lastNumber] = Waiting(
                batch: batch, tickets: part.map(\.ticket), deadline: part[start].deadline,
                sentAt: now)
            due.append(batch)
        }
        collecting.removeAll(keepingCapacity: true)
        return due
    }

    /// Ignores the answers to a batch that does not wait any more.
    mutating func answered(
        _ number: UInt64, with answers: [Int64], into outcomes: inout [(Ticket, Outcome)]
    ) {
        guard let tickets = waiting[number]?.tickets, tickets.count == answers.count else { return }
        waiting[number] = nil
        count -= tickets.count
        for (ticket, answer) in zip(tickets, answers) {
            outcomes.append((ticket, .answered(answer)))
        }
    }

    /// Removes and returns the questions whose deadline is not after `time`.
    mutating func remove(dueBy time: Int64) -> [Ticket] {
        guard count > 0 else { return [] }
        let numbers = waiting.filter { $0.value.deadline <= time }.keys.sorted()
        var tickets = numbers.flatMap { waiting.removeValue(forKey: $0)?.tickets ?? [] }
        let unsent = collecting.prefix { $0.deadline <= time }.map(\.ticket)
        collecting.removeFirst(unsent.count)
        tickets += unsent
        count -= tickets.count
        return tickets
    }
}
