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
    case v3Plain(PlainWriteResult)

    /// The result of a v3 command, with all its keys in memory; nil for v2.
    package var v3Result: Result<V3Result, V3Error>? {
        switch self {
        case .v2Event, .v2Error: nil
        case .v3(let result): result
        case .v3Deferred(let result): .success(result.resolved())
        case .v3Plain(let result): .success(result.resolved())
        }
    }
}

/// The result of a `PlainWrite`. It needs no memory until the member that responds resolves it.
package struct PlainWriteResult: Sendable {
    let revision: Int64
    let isOfTxn: Bool
    let isDeletion: Bool

    package func resolved() -> V3Result {
        let header = ResponseHeader(revision: revision)
        let put = PutResponse(header: header)
        let deletion = DeleteRangeResponse(header: header, deleted: 1)
        guard isOfTxn else { return isDeletion ? .deleteRange(deletion) : .put(put) }
        let response: ResponseOp = isDeletion ? .deleteRange(deletion) : .put(put)
        return .txn(TxnResponse(header: header, succeeded: true, responses: [response]))
    }
}
