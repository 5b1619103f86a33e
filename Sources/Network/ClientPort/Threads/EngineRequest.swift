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
        case write(ProposalBuffer.Item)
        case changeMembers(ConfChange, isForced: Bool)
        case abandon(Departure)
        case readLinearizably
        case lookUp(KeyLookup)
        case waitUntilReadable(storeIndex: UInt64)
        case ask(LeaderQuestion)
        case job(EngineJob)
    }

    let ticket: Ticket
    let kind: Kind
}

/// The requests of one turn of a client thread.
struct RequestBatch: Sendable {
    let thread: Int
    let requests: [EngineRequest]
    let proposals: ProposalBuffer
}
