internal import Synchronization
package import V3Model
internal import V3Store

/// A read of one v3 key that the engine's thread runs for a client thread. That thread then needs
/// no `ReadView`, for which the engine would copy each node that it changes.
package final class KeyLookup: Sendable {
    private let request: RangeRequest
    private let caller: Caller
    private let found = Mutex<Result<RangeResponse, V3Error>?>(nil)

    package init(_ request: RangeRequest, by caller: Caller) {
        assert(request.rangeEnd.isEmpty, "a range could keep the engine busy")
        (self.request, self.caller) = (request, caller)
    }

    /// nil if the state had no keys.
    package var result: Result<RangeResponse, V3Error>? { found.withLock { $0 } }

    package func run(in state: MemberState) {
        guard !state.lacksKeys else { return }
        let view = state.v3.view
        let result = Result { () throws(V3Error) in
            try view.users.authorize(reading: request.range, by: caller)
            return try view.keys.range(request)
        }
        found.withLock { $0 = result }
    }
}
