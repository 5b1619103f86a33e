package import V2Store
package import V3Model
package import V3Store

/// A store's answer to a `Proposal`. Only the API that made the proposal looks inside.
package enum CommandResult {
    case v2Event(Event)
    case v2Error(StoreError)
    /// Indirect, so that it does not make the results of v2 larger.
    indirect case v3(Result<V3Result, V3Error>)
    indirect case v3Deferred(DeferredResult)
    case v3Put(PlainPutResult)

    /// The result of a v3 command, with all its keys in memory; nil for v2.
    package var v3Result: Result<V3Result, V3Error>? {
        switch self {
        case .v2Event, .v2Error: nil
        case .v3(let result): result
        case .v3Deferred(let result): .success(result.resolved())
        case .v3Put(let result): .success(result.resolved())
        }
    }
}

/// The result of a `PlainPut`. It needs no memory until the member that responds resolves it.
package struct PlainPutResult: Sendable {
    let revision: Int64
    let isOfTxn: Bool

    package func resolved() -> V3Result {
        let put = PutResponse(header: ResponseHeader(revision: revision))
        guard isOfTxn else { return .put(put) }
        return .txn(TxnResponse(header: put.header, succeeded: true, responses: [.put(put)]))
    }
}
