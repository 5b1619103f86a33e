internal import GRPCServer
internal import StateMachine
internal import V3Auth
internal import V3Model

extension V3Loop {
    /// Finds the user of a call. A call without credentials has an empty one, which the checks of
    /// permissions refuse.
    func identify(_ call: any Call, then: @escaping (Result<Caller, V3Error>) -> Void) {
        let (metadata, users) = (call.metadata, view.users)
        if metadata.token == nil, !users.isEnabled { return then(.success(Caller())) }
        callers.identify(metadata, in: users, then: then)
    }
}
