internal import ClientPort
internal import GRPCServer
internal import MemberEngine
internal import StateMachine
internal import V3Model
internal import V3Store

/// The receiver of one outcome of the engine. A write needs no closure of its own.
enum Waiter {
    typealias Answer = (any Call, CommandOutcome) throws(V3Error) -> Void

    case outcome((Outcome) -> Void)
    /// A write without a call is carried out even if its client has gone.
    case result((any Call)?, (Result<V3Result, V3Error>) -> Void)
    /// Any error ends the call.
    case write(any Call, Answer)
    indirect case audited(Waiter, AuditedWrite)

    var call: (any Call)? {
        switch self {
        case .outcome: nil
        case .result(let call, _): call
        case .write(let call, _): call
        case .audited(let waiter, _): waiter.call
        }
    }

    func receive(_ outcome: Outcome) {
        if case .outcome(let then) = self { return then(outcome) }
        if case .audited(let waiter, let write) = self {
            write.finish(outcome)
            return waiter.receive(outcome)
        }
        call?.presence.answered()
        switch outcome {
        case .applied(.v3(let result), _): receive(result)
        case .applied(.v3Put(let result), _): receive(.success(result.resolved()))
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
        case .result(_, let then): then(result)
        case .audited(let waiter, let write):
            write.finish(result)
            waiter.receive(result)
        case .write(let call, let answer):
            call.attempt { () throws(V3Error) in try answer(call, .ready(result.get())) }
        }
    }
}
