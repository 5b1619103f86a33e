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

extension V3Loop {
    /// Identifies the caller again if the users have changed since, as when this member has just
    /// caught up. The check of an administrator would not notice a changed password.
    func confirm(
        _ caller: Caller, for call: any Call, then: @escaping (Caller) throws(V3Error) -> Void
    ) {
        guard outline.users.isEnabled, caller.authRevision < outline.users.revision else {
            return call.attempt { () throws(V3Error) in try then(caller) }
        }
        identify(call) { present in
            if call.isOpen { call.attempt { () throws(V3Error) in try then(present.get()) } }
        }
    }

    /// Calls `then` if the caller is an administrator by the cluster's present users, in both APIs.
    func asRoot(
        _ caller: Caller, for call: any Call, then: @escaping (Caller) throws(V3Error) -> Void
    ) {
        readOutline(isSerializable: false, for: call) { [self] _ in
            V2RootGuard(v3: self).admitAgain(call) { [self] in
                confirm(caller, for: call) { [self] caller throws(V3Error) in
                    try outline.users.authorizeRoot(caller)
                    try then(caller)
                }
            }
        }
    }
}
