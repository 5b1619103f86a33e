package struct Compare: WireMessage {
    package enum Relation: Int32, WireEnum {
        case equal, greater, less, notEqual
        case unknown = -1

        package static let names = ["EQUAL", "GREATER", "LESS", "NOT_EQUAL"]
    }

    package enum Target: Int32, WireEnum {
        case version, create, mod, value, lease
        case unknown = -1

        package static let names = ["VERSION", "CREATE", "MOD", "VALUE", "LEASE"]
    }

    /// If it does not fit the target, the target is compared with zero or an empty value.
    package enum Operand: Equatable, Sendable {
        case empty
        case version(Int64)
        case createRevision(Int64)
        case modRevision(Int64)
        case value([UInt8])
        case lease(Int64)
    }

    package var result: Relation
    package var target: Target
    package var key: [UInt8]
    package var operand: Operand
    package var rangeEnd: [UInt8]

    package init(
        result: Relation = .equal, target: Target = .version, key: [UInt8] = [],
        operand: Operand = .empty, rangeEnd: [UInt8] = []
    ) {
        self.result = result
        self.target = target
        self.key = key
        self.operand = operand
        self.rangeEnd = rangeEnd
    }

    package init() { self.init(result: .equal) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "result", &result)
        fields.field(2, "target", &target)
        fields.field(3, "key", &key)
        fields.field(4, "version", choice: &operand, Operand.version) {
            if case .version(let value) = $0 { value } else { nil }
        }
        fields.field(5, "create_revision", choice: &operand, Operand.createRevision) {
            if case .createRevision(let value) = $0 { value } else { nil }
        }
        fields.field(6, "mod_revision", choice: &operand, Operand.modRevision) {
            if case .modRevision(let value) = $0 { value } else { nil }
        }
        fields.field(7, "value", choice: &operand, Operand.value) {
            if case .value(let value) = $0 { value } else { nil }
        }
        fields.field(8, "lease", choice: &operand, Operand.lease) {
            if case .lease(let value) = $0 { value } else { nil }
        }
        fields.field(64, "range_end", &rangeEnd)
    }
}

/// One operation of a transaction.
package enum RequestOp: WireMessage {
    case empty
    case range(RangeRequest)
    case put(PutRequest)
    case deleteRange(DeleteRangeRequest)
    case txn(TxnRequest)

    package init() { self = .empty }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "request_range", choice: &self, Self.range) {
            if case .range(let value) = $0 { value } else { nil }
        }
        fields.field(2, "request_put", choice: &self, Self.put) {
            if case .put(let value) = $0 { value } else { nil }
        }
        fields.field(3, "request_delete_range", choice: &self, Self.deleteRange) {
            if case .deleteRange(let value) = $0 { value } else { nil }
        }
        fields.field(4, "request_txn", choice: &self, Self.txn) {
            if case .txn(let value) = $0 { value } else { nil }
        }
    }
}

/// The answer to one operation of a transaction.
package enum ResponseOp: WireMessage {
    case empty
    case range(RangeResponse)
    case put(PutResponse)
    case deleteRange(DeleteRangeResponse)
    case txn(TxnResponse)

    package init() { self = .empty }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "response_range", choice: &self, Self.range) {
            if case .range(let value) = $0 { value } else { nil }
        }
        fields.field(2, "response_put", choice: &self, Self.put) {
            if case .put(let value) = $0 { value } else { nil }
        }
        fields.field(3, "response_delete_range", choice: &self, Self.deleteRange) {
            if case .deleteRange(let value) = $0 { value } else { nil }
        }
        fields.field(4, "response_txn", choice: &self, Self.txn) {
            if case .txn(let value) = $0 { value } else { nil }
        }
    }
}

package struct TxnRequest: WireMessage {
    package var compare: [Compare]
    package var success: [RequestOp]
    package var failure: [RequestOp]

    package init(compare: [Compare] = [], success: [RequestOp] = [], failure: [RequestOp] = []) {
        self.compare = compare
        self.success = success
        self.failure = failure
    }

    package init() { self.init(compare: []) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "compare", repeated: &compare)
        fields.field(2, "success", repeated: &success)
        fields.field(3, "failure", repeated: &failure)
    }
}

package struct TxnResponse: WireMessage {
    package var header: ResponseHeader
    package var succeeded: Bool
    package var responses: [ResponseOp]

    package init(
        header: ResponseHeader = ResponseHeader(), succeeded: Bool = false,
        responses: [ResponseOp] = []
    ) {
        self.header = header
        self.succeeded = succeeded
        self.responses = responses
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        // A nested transaction has an empty header, which etcd writes.
        var written = Optional(header)
        fields.field(1, "header", optional: &written)
        header = written ?? header
        fields.field(2, "succeeded", &succeeded)
        fields.field(3, "responses", repeated: &responses)
    }
}
