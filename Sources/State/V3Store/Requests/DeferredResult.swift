package import V3Model

/// The store's answer to a command, or to a transaction that only reads.
package enum CommandOutcome: Sendable {
    case ready(V3Result)
    /// Indirect, so that it does not make the outcome of a put larger.
    indirect case deferred(DeferredResult)

    /// Reads all keys of the response into memory.
    package func resolved(readsKeys: Bool = true) -> V3Result {
        switch self {
        case .ready(let result): result
        case .deferred(let result): result.resolved(readsKeys: readsKeys)
        }
    }
}

/// A point between two changes, which may be within one revision.
package struct Moment: Sendable {
    /// The position in the history of the next change.
    let horizon: Int
    fileprivate let revision: Int64
}

/// A response whose ranges are not read yet. Every member applies a command, but only one answers.
///
/// The history has each change of the command. So the version after its end can show the keys as
/// they were at each of its operations, and the result takes memory only for those operations.
package struct DeferredResult: Sendable {
    package enum Operation: Sendable {
        case ready(ResponseOp)
        case range(RangeRequest, Moment)
        /// The response lacks the previous keys, which are those of the range at that moment.
        case deletion(DeleteRangeResponse, KeyRange, Moment)
        /// The response lacks those of its operations.
        case txn(TxnResponse, [Operation])
    }

    /// A transaction or a deletion.
    package let root: Operation
    /// A read at an earlier moment may visit all of these changes.
    package let changesCount: Int
    private let keys: RevisionView

    init(_ root: Operation, changesCount: Int, in keys: RevisionView) {
        (self.root, self.changesCount, self.keys) = (root, changesCount, keys)
    }

    /// The store's revision after the command.
    package var revision: Int64 { keys.revision }

    /// Returns a version whose keys and revision are those of `moment`. Only its keys can be read.
    package func view(at moment: Moment) -> RevisionView {
        var view = keys
        (view.space.horizonMax, view.revision) = (moment.horizon, moment.revision)
        return view
    }

    /// - Parameter readsKeys: if false, ranges and previous keys stay empty.
    package func resolved(readsKeys: Bool = true) -> V3Result {
        switch response(of: root, readsKeys) {
        case .txn(let response): return .txn(response)
        case .deleteRange(let response): return .deleteRange(response)
        case .put, .range, .empty:
            assertionFailure("no other command goes in steps")
            return .done(revision: revision)
        }
    }

    private func response(of operation: Operation, _ readsKeys: Bool) -> ResponseOp {
        switch operation {
        case .ready(let response):
            return response
        case .range(let request, let moment):
            guard readsKeys else { return .range(RangeResponse()) }
            return .range(RangeQuery(request).response(in: view(at: moment)))
        case .deletion(var response, let range, let moment):
            if readsKeys { response.prevKvs = Array(view(at: moment).keys(in: range, at: 0)) }
            return .deleteRange(response)
        case .txn(var response, let operations):
            response.responses = operations.map { self.response(of: $0, readsKeys) }
            return .txn(response)
        }
    }
}

extension RevisionView {
    var moment: Moment { Moment(horizon: space.history.end, revision: revision) }
}
