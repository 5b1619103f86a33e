package import V2Store
package import V3Model

/// A store's answer to a `Proposal`. Only the API that made the proposal looks inside.
package enum CommandResult {
    case v2Event(Event)
    case v2Error(StoreError)
    /// Indirect, so that it does not make the results of v2 larger.
    indirect case v3(Result<V3Result, V3Error>)
}
