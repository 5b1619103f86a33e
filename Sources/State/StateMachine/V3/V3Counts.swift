internal import V3Model

/// The v3 commands that this member has carried out since its start, for its metrics.
package struct V3Counts: Sendable {
    /// Puts and deletions include those in transactions.
    package private(set) var puts: UInt64 = 0
    package private(set) var deletions: UInt64 = 0
    package private(set) var transactions: UInt64 = 0
    package private(set) var grants: UInt64 = 0
    package private(set) var revocations: UInt64 = 0

    mutating func count(_ command: V3Command, _ result: V3Result) {
        if case .leaseRevoke = command { revocations += 1 }
        switch result {
        case .put: puts += 1
        case .deleteRange: deletions += 1
        case .leaseGrant: grants += 1
        case .txn(let response):
            transactions += 1
            count(response)
        case .alarm, .done: break
        }
    }

    mutating func count(_ result: PlainWriteResult) {
        if result.isDeletion { deletions += 1 } else { puts += 1 }
        if result.isOfTxn { transactions += 1 }
    }

    private mutating func count(_ response: TxnResponse) {
        for part in response.responses {
            switch part {
            case .put: puts += 1
            case .deleteRange: deletions += 1
            case .txn(let nested): count(nested)
            case .range, .empty: break
            }
        }
    }
}
