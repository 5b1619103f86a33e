internal import GRPCServer
internal import StateMachine
internal import V3Auth
internal import V3Model
internal import V3Store

/// etcd's service `KV`.
///
/// The form of a request is checked first. The permissions of a write are checked when it is
/// applied, and those of a read against the version that it reads.
final class KVService: V3Service {
    private unowned let v3: V3Loop

    init(_ v3: V3Loop) { self.v3 = v3 }

    var methods: [String: Method] {
        [
            "/etcdserverpb.KV/Range": v3.unary(onLearner: true, range),
            "/etcdserverpb.KV/RangeStream": v3.serverStream { [unowned v3] in RangeStream($0, v3) },
            "/etcdserverpb.KV/Put": v3.unary(put),
            "/etcdserverpb.KV/DeleteRange": v3.unary(deleteRange),
            "/etcdserverpb.KV/Txn": v3.unary(txn),
            "/etcdserverpb.KV/Compact": v3.unary(compact),
        ]
    }

    // MARK: - Reads

    private func range(_ call: any Call, _ request: RangeRequest, _ caller: Caller) throws(V3Error)
    {
        if !request.serializable, v3.isLearner { throw .notForLearner }
        try RequestCheck.check(request)
        v3.read(isSerializable: request.serializable, for: call) { [self] view throws(V3Error) in
            try view.users.authorize(reading: request.range, by: caller)
            let (keys, header) = (view.keys, v3.header(revision: view.keys.revision))
            guard keys.cost(of: request) <= V3Loop.quickKeysMax else {
                return reply(to: call) { () throws(V3Error) in
                    try keys.measure(request, header: header)
                }
            }
            var response = try keys.range(request)
            response.header = header
            reply(response, keysCount: response.kvs.count, to: call, LargeResponse.init)
        }
    }

    private func read(_ request: TxnRequest, by caller: Caller, for call: any Call) {
        let isSerializable = (request.success + request.failure).allSatisfy {
            if case .range(let range) = $0 { range.serializable } else { false }
        }
        v3.read(isSerializable: isSerializable, for: call) { [self] view throws(V3Error) in
            try view.users.authorize(
                .txn(request), by: caller, keysOfLease: view.keys.keys(ofLease:))
            let (keys, header) = (view.keys, v3.header(revision: view.keys.revision))
            guard keys.cost(of: request) <= V3Loop.quickKeysMax else {
                return reply(to: call) { () throws(V3Error) in
                    try keys.measure(request, header: header)
                }
            }
            var response = try keys.read(request)
            response.header = header
            reply(response, keysCount: response.keysCount, to: call, LargeResponse.init)
        }
    }

    // MARK: - Writes

    private func put(_ call: any Call, _ request: PutRequest, _ caller: Caller) throws(V3Error) {
        try RequestCheck.check(request)
        write(.put(request), by: caller, for: call)
    }

    private func deleteRange(
        _ call: any Call, _ request: DeleteRangeRequest, _ caller: Caller
    ) throws(V3Error) {
        try RequestCheck.check(request)
        write(.deleteRange(request), by: caller, for: call)
    }

    private func txn(_ call: any Call, _ request: TxnRequest, _ caller: Caller) throws(V3Error) {
        try RequestCheck.check(request, operationsMax: v3.member.settings.operationsMax)
        guard !request.isReadOnly else { return read(request, by: caller, for: call) }
        write(.txn(request), by: caller, for: call)
    }

    /// `physical` has nothing to wait for: reads, sizes and hashes show a compaction at once.
    private func compact(
        _ call: any Call, _ request: CompactionRequest, _ caller: Caller
    ) throws(V3Error) {
        // No permission is checked when it is applied, so this check needs the present users.
        v3.read(isSerializable: false, for: call) { [self] view throws(V3Error) in
            try view.users.authorize(proposing: .compaction(request), by: caller)
            write(.compaction(request), by: caller, for: call)
        }
    }

    private func write(_ command: V3Command, by caller: Caller, for call: any Call) {
        v3.propose(command, by: caller, for: call) { [self] in answer($0, with: $1) }
    }

    private func answer(_ call: any Call, with result: V3Result) {
        switch result {
        case .put(var response):
            response.header = v3.header(revision: response.header.revision)
            call.reply(response)
        case .deleteRange(var response):
            response.header = v3.header(revision: response.header.revision)
            reply(response, keysCount: response.prevKvs.count, to: call, LargeResponse.init)
        case .txn(var response):
            response.header = v3.header(revision: response.header.revision)
            reply(response, keysCount: response.keysCount, to: call, LargeResponse.init)
        case .done(let revision):
            call.reply(CompactionResponse(header: v3.header(revision: revision)))
        case .leaseGrant, .alarm: call.finish(V3Error.unexpectedResult)
        }
    }

    // MARK: - Responses

    private func reply<Response: WireMessage>(
        _ response: Response, keysCount: Int, to call: any Call,
        _ measure: @escaping @Sendable (Response) -> LargeResponse
    ) {
        guard keysCount <= V3Loop.quickKeysMax else {
            return reply(to: call) { measure(response) }
        }
        guard keysCount > 1, response.encodedSize >= LargeResponse.bytesMin else {
            return call.reply(response)
        }
        measure(response).reply(to: call)
    }

    /// Measures the response on another thread.
    private func reply(
        to call: any Call, _ measure: @escaping @Sendable () throws(V3Error) -> LargeResponse
    ) {
        v3.walk(keysCount: .max, for: call, measure) { $0.reply(to: call) }
    }
}

extension TxnResponse {
    fileprivate var keysCount: Int {
        responses.reduce(0) { total, operation in
            switch operation {
            case .range(let range): total + range.kvs.count
            case .deleteRange(let deletion): total + deletion.prevKvs.count
            case .txn(let nested): total + nested.keysCount
            case .put(let put): total + (put.prevKv == nil ? 0 : 1)
            case .empty: total
            }
        }
    }
}

extension V3Error {
    /// The state machine answered a command with the result of another.
    static let unexpectedResult = V3Error(code: 13, message: "etcdserver: unexpected result")
}
