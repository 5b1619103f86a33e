package import V2Store

/// A store's answer to a `Proposal`. Only the API that made the proposal looks inside.
package enum CommandResult {
    case v2Event(Event)
    case v2Error(StoreError)
}
