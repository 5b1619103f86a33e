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
        guard case .write(let call, let answer) = self else {
            return receive(outcome.ofCommand.map { $0.resolved() })
        }
        call.attempt { () throws(V3Error) in try answer(call, outcome.ofCommand.get()) }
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

extension Outcome {
    /// The result of a v3 command with this outcome.
    var ofCommand: Result<CommandOutcome, V3Error> {
        switch self {
        case .applied(.v3(let result), _): result.map(CommandOutcome.ready)
        case .applied(.v3Plain(let write), _): .success(.ready(write.resolved()))
        case .applied(.v3Deferred(let result), _): .success(.deferred(result))
        case .refused(let refusal): .failure(V3Error(refusal))
        default: .failure(.timedOut)
        }
    }
}
