internal import V3Model

extension KVClient.V3 {
    /// A comparison that all keys of a range have to pass.
    ///
    /// A missing key has 0 for each number, and fails every comparison of its value.
    public struct Condition: Sendable {
        public enum Relation: Sendable { case equal, notEqual, less, greater }

        let message: Compare

        private init(
            _ keys: Keys, _ target: Compare.Target, _ relation: Relation, _ operand: Compare.Operand
        ) {
            let result: Compare.Relation =
                switch relation {
                case .equal: .equal
                case .notEqual: .notEqual
                case .less: .less
                case .greater: .greater
                }
            message = Compare(
                result: result, target: target, key: keys.range.key, operand: operand,
                rangeEnd: keys.range.end)
        }

        public static func exists(_ key: Bytes) -> Condition {
            createRevision(of: .key(key), .greater, 0)
        }

        public static func isMissing(_ keys: Keys) -> Condition {
            createRevision(of: keys, .equal, 0)
        }

        public static func value(of keys: Keys, _ relation: Relation, _ value: Bytes) -> Condition {
            Condition(keys, .value, relation, .value(value.bytes))
        }

        public static func version(of keys: Keys, _ relation: Relation, _ version: Int64)
            -> Condition
        {
            Condition(keys, .version, relation, .version(version))
        }

        public static func createRevision(of keys: Keys, _ relation: Relation, _ revision: Int64)
            -> Condition
        {
            Condition(keys, .create, relation, .createRevision(revision))
        }

        public static func modRevision(of keys: Keys, _ relation: Relation, _ revision: Int64)
            -> Condition
        {
            Condition(keys, .mod, relation, .modRevision(revision))
        }

        /// - Parameter lease: nil for none.
        public static func lease(of keys: Keys, _ relation: Relation, _ lease: LeaseID?)
            -> Condition
        {
            Condition(keys, .lease, relation, .lease(lease?.rawValue ?? 0))
        }
    }

    /// A step of a transaction. Later steps see the changes of earlier ones.
    public struct Operation: Sendable {
        let message: RequestOp

        public static func get(_ get: Get) -> Operation { Operation(message: .range(get.message)) }
        public static func get(_ keys: Keys) -> Operation { get(Get(keys)) }
        public static func put(_ put: Put) -> Operation { Operation(message: .put(put.message)) }

        public static func put(_ key: Bytes, _ value: Bytes, lease: LeaseID? = nil) -> Operation {
            put(Put(key, value, lease: lease))
        }

        public static func delete(_ keys: Keys, returnsPrevious: Bool = false) -> Operation {
            Operation(
                message: .deleteRange(DeleteRangeRequest(keys, returnsPrevious: returnsPrevious)))
        }

        /// A nested transaction. Its conditions see the store before the outermost one.
        public static func transaction(
            if conditions: [Condition], then success: [Operation], else failure: [Operation] = []
        ) -> Operation {
            Operation(message: .txn(TxnRequest(conditions, success, failure)))
        }
    }

    public enum OperationResult: Equatable, Sendable {
        case get(GetResult)
        case put(PutResult)
        case delete(DeleteResult)
        case transaction(TransactionResult)
    }

    public struct TransactionResult: Equatable, Sendable {
        /// The store's revision after the transaction. All its changes have this one.
        public let revision: Int64
        /// Whether all conditions held.
        public let succeeded: Bool
        /// One for each operation of the branch that was taken.
        public let results: [OperationResult]

        init(_ message: TxnResponse, revision: Int64) {
            (self.revision, succeeded) = (revision, message.succeeded)
            results = message.responses.compactMap { response in
                switch response {
                case .empty: nil
                case .range(let range): .get(GetResult(range))
                case .put(let put): .put(PutResult(put))
                case .deleteRange(let deletion): .delete(DeleteResult(deletion))
                case .txn(let nested): .transaction(TransactionResult(nested, revision: revision))
                }
            }
        }
    }

    /// Runs `success` if all conditions hold, and `failure` otherwise, as one atomic step.
    @discardableResult
    public func transaction(
        if conditions: [Condition] = [], then success: [Operation], else failure: [Operation] = []
    ) async throws(V3ClientError) -> TransactionResult {
        let response: TxnResponse = try await write(
            "kv/txn", TxnRequest(conditions, success, failure))
        return TransactionResult(response, revision: response.header.revision)
    }
}

extension TxnRequest {
    fileprivate init(
        _ conditions: [KVClient.V3.Condition], _ success: [KVClient.V3.Operation],
        _ failure: [KVClient.V3.Operation]
    ) {
        self.init(
            compare: conditions.map(\.message), success: success.map(\.message),
            failure: failure.map(\.message))
    }
}

extension DeleteRangeRequest {
    init(_ keys: KVClient.V3.Keys, returnsPrevious: Bool) {
        self.init(key: keys.range.key, rangeEnd: keys.range.end, prevKv: returnsPrevious)
    }
}
