package import MemberEngine
internal import RaftModel
internal import StateMachine

/// Work that a protocol runs on the engine's thread, such as the registration of a watch. It
/// returns a reply, or nil if there is none.
package typealias EngineJob = @Sendable (Engine) -> JobReply?

/// Runs on the event loop that started the job, before any answer or event that follows the job.
package typealias JobReply = @Sendable () -> Void

/// A request from a client thread to the engine.
struct EngineRequest: Sendable {
    enum Kind {
        /// It is the next of the batch's proposals.
        case write
        case changeMembers(ConfChange, isForced: Bool)
        case readBeforeChange(ConfChange)
        case abandon(Departure)
        case readLinearizably
        case lookUp(@Sendable (ReadView) -> Void, isLinearizable: Bool)
        case waitUntilReadable(storeIndex: UInt64)
        case ask(LeaderQuestion)
        case job(EngineJob)
    }

    let ticket: Ticket
    let kind: Kind
}

/// The requests of one turn of a client thread.
///
/// `@unchecked Sendable`: only the engine's thread uses it after `init`.
final class RequestBatch: @unchecked Sendable {
    let thread: Int
    let requests: [EngineRequest]
    /// The next one is the last.
    private var proposals: [Proposal]

    init(thread: Int, _ requests: consuming [EngineRequest], _ proposals: consuming [Proposal]) {
        (self.thread, self.requests, self.proposals) = (thread, requests, proposals)
        self.proposals.reverse()
    }

    /// The batch lets go of it, so that the engine can complete it in place.
    func takeProposal() -> Proposal? { proposals.popLast() }
}
