import ClientPort
import GRPCServer
import MemberEngine
import StateMachine
import V3Model
import V3Store

/// etcd's service `KV`.
///
/// The form of a request is checked first. The permissions of a write are checked when it is
/// applied, and those of a read against the version that it reads.
final class KVService: V3Service {
    private static let smallPartsMax = 16
    private static let lookupKeysMax = 16
    /// The memory of a decoded compare or operation on one key.
    private static let partBytes = 384
    /// The nodes that a waiting response keeps from the version that it reads.
    private static let versionBytes = 8 << 10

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
        v3.traffic?.count(call, caller, key: request.key, value: nil)
        if request.rangeEnd.isEmpty || request.revision == 0,
            v3.engine.takeLookup(isLinearizable: !request.serializable)
        {
            return lookUp(request, by: caller, for: call)
        }
        v3.read(isSerializable: request.serializable, for: call) { [self] view throws(V3Error) in
            try answer(call, request, by: caller, from: view)
        }
    }

    private func answer(
        _ call: any Call, _ request: RangeRequest, by caller: Caller, from view: V3View
    ) throws(V3Error) {
        try view.users.authorize(reading: request.range, by: caller)
        let (keys, header) = (view.keys, v3.header(revision: view.keys.revision))
        let cost = keys.cost(of: request)
        // Keys without their values are copies, so they are made as the client takes them.
        guard cost <= V3Loop.quickKeysMax, !request.keysOnly || request.rangeEnd.isEmpty else {
            let memory = v3.makeMemoryShare()
            return reply(to: call, keysCount: cost) { () throws(V3Error) in
                try keys.measure(request, header: header, memory)
            }
        }
        var response = try keys.range(request)
        response.header = header
        reply(response, to: call, LargeResponse.init)
    }

    /// The engine leaves a longer range to this thread.
    private func lookUp(_ request: RangeRequest, by caller: Caller, for call: any Call) {
        let countMax = request.keysOnly ? 1 : Self.lookupKeysMax
        let lookup = KeyLookup { view in
            Result { () throws(V3Error) -> RangeResponse? in
                try view.v3.users.authorize(reading: request.range, by: caller)
                guard view.v3.keys.cost(of: request) <= countMax else { return nil }
                return try view.v3.keys.range(request)
            }
        }
        let ticket = v3.readTicket(for: call) { [self] () throws(V3Error) in
            guard var response = try v3.engine.takeResult(of: lookup)?.get() else {
                let view = v3.engine.view
                if view.lacksKeys { throw V3Error(.loadingSnapshot) }
                return try answer(call, request, by: caller, from: view.v3)
            }
            response.header = v3.header(revision: response.header.revision)
            reply(response, to: call, LargeResponse.init)
        }
        v3.engine.lookUp(lookup, isLinearizable: !request.serializable, ticket: ticket)
    }

    private func read(_ request: TxnRequest, by caller: Caller, for call: any Call) throws(V3Error)
    {
        let isSerializable = (request.success + request.failure).allSatisfy {
            if case .range(let range) = $0 { range.serializable } else { false }
        }
        let memory = try reserveMemory(for: request, sortBytes: 0)
        v3.read(isSerializable: isSerializable, for: call) { [self] view throws(V3Error) in
            try view.users.authorize(.txn(request), by: caller, leases: view.keys.firstKey)
            let keys = view.keys
            let cost = try comparedCount(of: request, in: view)
            v3.walk(keysCount: cost, for: call) { () throws(V3Error) in
                try keys.read(request)
            } then: { [self] in
                answer(call, with: $0, memory)
            }
        }
    }

    /// Throws if the transaction compares too many keys.
    private func comparedCount(of request: TxnRequest, in view: V3View) throws(V3Error) -> Int {
        let count = view.keys.comparedCount(of: request)
        guard count <= V3Member.comparedKeysMax else { throw .comparesTooMuch(count) }
        return count
    }

    /// Returns nil for a transaction that is as small as any other call.
    private func reserveMemory(for request: TxnRequest, sortBytes: Int) throws(V3Error)
        -> Budget.Share?
    {
        let (count, isShort) = (request.partsCount, request.isShort)
        guard count > Self.smallPartsMax || !isShort else { return nil }
        let memory = v3.makeMemoryShare()
        let partBytes = isShort ? Self.partBytes : ResponseMemory.operationBytes
        try memory.require(Self.versionBytes + count * partBytes + sortBytes)
        return memory
    }

    // MARK: - Writes

    private func put(_ call: any Call, _ request: PutRequest, _ caller: Caller) throws(V3Error) {
        try RequestCheck.check(request)
        v3.traffic?.count(call, caller, key: request.key, value: request.value.count)
        write(.put(request), by: caller, for: call)
    }

    private func deleteRange(
        _ call: any Call, _ request: DeleteRangeRequest, _ caller: Caller
    ) throws(V3Error) {
        try RequestCheck.check(request)
        v3.traffic?.count(call, caller, key: request.key, value: 0)
        write(.deleteRange(request), by: caller, for: call)
    }

    private func txn(_ call: any Call, _ request: TxnRequest, _ caller: Caller) throws(V3Error) {
        try RequestCheck.check(request, operationsMax: v3.member.settings.operationsMax)
        v3.traffic?.count(call, caller, request)
        guard !request.isReadOnly else { return try read(request, by: caller, for: call) }
        guard !request.isShort else {
            return write(.txn(request), by: caller, for: call)
        }
        let keys = v3.view.keys
        let memory = try reserveMemory(for: request, sortBytes: keys.sortBytes(of: request))
        let compared = try comparedCount(of: request, in: v3.view)
        let work = Budget.Share(of: v3.member.comparedKeys)
        guard work.cover(compared) else { throw .tooManyRequests }
        v3.propose(.txn(request), by: caller, for: call) { [self] call, outcome in
            work.resize(to: 0)
            answer(call, with: outcome, memory)
        }
    }

    /// `physical` has nothing to wait for: reads, sizes and hashes show a compaction at once.
    private func compact(
        _ call: any Call, _ request: CompactionRequest, _ caller: Caller
    ) throws(V3Error) {
        // No permission is checked when it is applied, so this check needs the present users.
        v3.readOutline(isSerializable: false, for: call) { [self] _ in
            v3.confirm(caller, for: call) { [self] caller throws(V3Error) in
                try v3.outline.users.authorize(proposing: .compaction(request), by: caller)
                write(.compaction(request), by: caller, for: call)
            }
        }
    }

    private func write(_ command: V3Command, by caller: Caller, for call: any Call) {
        v3.propose(command, by: caller, for: call) { [self] in answer($0, with: $1, nil) }
    }

    // MARK: - Responses

    /// - Parameter memory: was reserved for the request.
    private func answer(_ call: any Call, with outcome: CommandOutcome, _ memory: Budget.Share?) {
        switch outcome {
        case .ready(let result): answer(call, with: result)
        case .deferred(let result):
            let header = v3.header(revision: result.revision)
            let (memory, isWrite) = (memory ?? v3.makeMemoryShare(), call.mayCommit)
            reply(to: call, keysCount: result.cost) { () throws(V3Error) in
                do throws(V3Error) {
                    let response = try LargeResponse(result, header: header, memory)
                    try response.checkSize()
                    return response
                } catch {
                    throw isWrite ? .lostResponse(at: result.revision, error) : error
                }
            }
        }
    }

    private func answer(_ call: any Call, with result: V3Result) {
        switch result {
        case .put(var response):
            response.header = v3.header(revision: response.header.revision)
            guard response.prevKv != nil else { return call.reply(response) }
            reply(response, to: call, LargeResponse.init)
        case .deleteRange(var response):
            response.header = v3.header(revision: response.header.revision)
            reply(response, to: call, LargeResponse.init)
        case .txn(var response):
            response.header = v3.header(revision: response.header.revision)
            reply(response, to: call) { response in
                var large = LargeResponse(response)
                large.memory = v3.makeMemoryShare()
                large.memory?.resize(to: response.responsesCount * ResponseMemory.operationBytes)
                return large
            }
        case .done(let revision):
            call.reply(CompactionResponse(header: v3.header(revision: revision)))
        case .leaseGrant, .alarm: call.finish(V3Error.unexpectedResult)
        }
    }

    /// A large response refers to the store's keys until the client takes them.
    private func reply<Response: WireMessage>(
        _ response: Response, to call: any Call, _ measure: (Response) -> LargeResponse
    ) {
        let size = response.encodedSize
        guard size > LargeResponse.copiedBytesMax(on: call) else {
            return call.reply(response, size: size)
        }
        measure(response).reply(to: call)
    }

    /// Measures the response, on another thread if it has many keys.
    private func reply(
        to call: any Call, keysCount: Int,
        _ measure: @escaping @Sendable () throws(V3Error) -> LargeResponse
    ) {
        v3.walk(keysCount: keysCount, for: call, measure) { $0.reply(to: call) }
    }
}

extension TxnResponse {
    /// Includes those of nested transactions.
    fileprivate var responsesCount: Int {
        responses.reduce(responses.count) {
            if case .txn(let nested) = $1 { $0 + nested.responsesCount } else { $0 }
        }
    }
}

extension TxnRequest {
    /// The compares and operations of both branches and of all nested transactions.
    fileprivate var partsCount: Int {
        func count(_ branch: [RequestOp]) -> Int {
            branch.reduce(branch.count) { total, operation in
                if case .txn(let nested) = operation { total + nested.partsCount } else { total }
            }
        }
        return compare.count + count(success) + count(failure)
    }
}

extension V3Error {
    /// The state machine answered a command with the result of another.
    static let unexpectedResult = V3Error(code: 13, message: "etcdserver: unexpected result")

    fileprivate static func lostResponse(at revision: Int64, _ cause: V3Error) -> V3Error {
        V3Error(
            code: 8,
            message: "etcdserver: the write was applied, and the store is at revision \(revision), "
                + "but its response cannot be sent (\(cause.message))")
    }

    fileprivate static func comparesTooMuch(_ count: Int) -> V3Error {
        .exhausted(
            "the transaction compares \(count) keys, and may compare \(V3Member.comparedKeysMax): "
                + "use fewer or smaller ranges")
    }
}
