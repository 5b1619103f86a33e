internal import GRPCServer
internal import MemberEngine
internal import StateMachine
internal import V3Model
internal import V3Store

/// The receiver of one outcome of the engine. A write needs no closure of its own.
enum Waiter {
    typealias Answer = (any Call, CommandOutcome) throws(V3Error) -> Void

    case outcome((Outcome) -> Void)
    case result((Result<V3Result, V3Error>) -> Void)
    /// Any error ends the call.
    case write(any Call, Answer)

    func receive(_ outcome: Outcome) {
        if case .outcome(let then) = self { return then(outcome) }
        switch outcome {
        case .applied(.v3(let result), _): receive(result)
        case .applied(.v3Deferred(let result), _):
            guard case .write(let call, let answer) = self else {
                return receive(.success(result.resolved()))
            }
            call.attempt { () throws(V3Error) in try answer(call, .deferred(result)) }
        case .refused(let refusal): receive(.failure(V3Error(refusal)))
        default: receive(.failure(.timedOut))
        }
    }

    func receive(_ result: Result<V3Result, V3Error>) {
        switch self {
        case .outcome: assertionFailure("it waits for no command")
        case .result(let then): then(result)
        case .write(let call, let answer):
            call.attempt { () throws(V3Error) in try answer(call, .ready(result.get())) }
        }
    }
}
