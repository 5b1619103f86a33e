internal import ClientPort
internal import GRPCServer
internal import MemberEngine
internal import NIOCore
internal import RaftModel
internal import V3Model

/// Requests for facts that are not in the state. Any error ends the call.
extension V3Loop {
    /// Passes a question to the leader. v3 must be on.
    func ask(
        _ question: LeaderQuestion, for call: any Call,
        then: @escaping (Int64) throws(V3Error) -> Void
    ) {
        let ticket = ticket { [self] outcome in
            guard call.isOpen else { return }
            switch outcome {
            case .answered(let answer): call.attempt { () throws(V3Error) in try then(answer) }
            case .refused(let refusal) where engine.leader != .none: call.finish(V3Error(refusal))
            default: call.finish(V3Error.noLeader)
            }
        }
        engine.ask(question, ticket: ticket)
    }

    /// Runs `job` on the engine's thread, and then `then` on this loop.
    func inspect<Value: Sendable>(
        for call: any Call, _ job: @escaping @Sendable (Engine) -> Value,
        then: @escaping (Value) throws(V3Error) -> Void
    ) {
        let ticket = ticket { _ in call.finish(V3Error.stopped) }
        let resume = NIOLoopBound(
            { [self] (value: Value) in
                cancel(ticket)
                call.attempt { () throws(V3Error) in try then(value) }
            }, eventLoop: loop.eventLoop)
        engine.run(ticket: ticket) { engine in
            let value = job(engine)
            return { resume.value(value) }
        }
    }
}
