internal import V3Model

extension V3Command {
    /// The part of this command whose permissions every etcd has checked. Releases before 3.5.33
    /// skip nested transactions, and `prev_kv` and the lease of a put in a transaction.
    ///
    /// The log does not name the release. A stricter check could undo an acknowledged write.
    var checkedByEveryEtcd: V3Command {
        guard case .txn(var txn) = self else { return self }
        func checked(_ operation: RequestOp) -> RequestOp {
            switch operation {
            case .put(let put): .put(PutRequest(key: put.key))
            case .txn: .empty
            default: operation
            }
        }
        (txn.success, txn.failure) = (txn.success.map(checked), txn.failure.map(checked))
        return .txn(txn)
    }
}
