internal import GRPCServer
internal import StateMachine
internal import V3Auth
internal import V3Model

extension V3Loop {
    /// Finds the user of a call.
    func identify(_ call: any Call, then: @escaping (Result<Caller, V3Error>) -> Void) {
        then(view.users.isEnabled ? .failure(.userNameEmpty) : .success(Caller()))
    }
}
