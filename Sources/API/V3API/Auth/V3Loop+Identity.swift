import GRPCServer
import StateMachine
import V3Model
import V3Store

extension V3Loop {
    /// Finds the user of a call. A call without credentials has an empty one, which the checks of
    /// permissions refuse.
    func identify(_ call: any Call, then: @escaping (Result<Caller, V3Error>) -> Void) {
        guard !isAnonymous(call) else { return then(.success(Caller())) }
        callers.identify(call.metadata, in: outline.users, then: then)
    }

    /// Whether the call has the empty user, which takes no work to find.
    func isAnonymous(_ call: any Call) -> Bool {
        call.metadata.token == nil && !outline.users.isEnabled
    }
}
