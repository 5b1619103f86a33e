import Models
import ProcessSupport
import V3Model

/// Sends operations on keys as reads and transactions of the v3 API, and decodes the answers.
enum TransactionClient {
    /// Throws if the connection fails.
    static func ask(
        _ input: KeyOperation.Input, _ path: String, on client: GRPCClient
    ) throws -> KeyClient.Answer {
        let key = Array(path.utf8)
        do {
            guard let txn = transaction(input, key) else {
                let found: RangeResponse = try client.call(
                    "/etcdserverpb.KV/Range", RangeRequest(key: key))
                return .output(.value(try value(of: found.kvs.first)))
            }
            return .output(try output(of: client.call("/etcdserverpb.KV/Txn", txn), input))
        } catch let error as V3Error {
            // A full disk gives code 8, and a time-out 14.
            guard error.code == 8 || error.code == 14 else {
                throw ChaosError("\(input) was answered by \(error)")
            }
            return .unknown
        }
    }

    /// Returns nil for a read. If the comparison fails, the transaction reads the key.
    private static func transaction(_ input: KeyOperation.Input, _ key: [UInt8]) -> TxnRequest? {
        func put(_ value: KeyOperation.Value) -> RequestOp {
            .put(PutRequest(key: key, value: Array("\(value)".utf8), prevKv: true))
        }
        func version(_ relation: Compare.Relation) -> [Compare] {
            [Compare(result: relation, target: .version, key: key, operand: .version(0))]
        }
        func holds(_ value: KeyOperation.Value) -> [Compare] {
            [Compare(target: .value, key: key, operand: .value(Array("\(value)".utf8)))]
        }
        func txn(_ compare: [Compare], _ change: RequestOp) -> TxnRequest {
            TxnRequest(
                compare: compare, success: [change], failure: [.range(RangeRequest(key: key))])
        }
        let delete = RequestOp.deleteRange(DeleteRangeRequest(key: key, prevKv: true))
        return switch input {
        case .read: nil
        case .set(let new): txn([], put(new))
        case .create(let new): txn(version(.equal), put(new))
        case .update(let new): txn(version(.greater), put(new))
        case .swap(let old, let new): txn(holds(old), put(new))
        case .delete: txn(version(.greater), delete)
        case .deleteIf(let old): txn(holds(old), delete)
        }
    }

    private static func output(
        of response: TxnResponse, _ input: KeyOperation.Input
    ) throws -> KeyOperation.Output {
        switch (response.succeeded, response.responses.first) {
        case (true, .put(let put)?): return .done(previous: try value(of: put.prevKv))
        case (true, .deleteRange(let gone)?):
            return .done(previous: try value(of: gone.prevKvs.first))
        case (false, .range(let found)?):
            if found.kvs.isEmpty { return .keyMissing }
            if case .create = input { return .keyExists }
            return .compareFailed
        default: throw ChaosError("\(input) was answered by \(response)")
        }
    }

    private static func value(of kv: KeyValue?) throws -> KeyOperation.Value {
        guard let kv else { return KeyOperation.absent }
        guard let value = KeyOperation.Value(String(decoding: kv.value, as: UTF8.self)) else {
            throw ChaosError("no client wrote the value of \(kv)")
        }
        return value
    }
}
