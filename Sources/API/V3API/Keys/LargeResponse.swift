internal import ClientPort
internal import GRPCServer
internal import NIOCore
internal import ProtoWire
internal import V3Model
internal import V3Store

/// A response that is encoded as the client takes it. Until then it refers to the store's keys.
///
/// gRPC puts a message's size in front of it, so each part is measured when it is added.
struct LargeResponse: Sendable {
    /// The most that gRPC's clients take.
    private static let bytesMax = Int(Int32.max)

    fileprivate enum Part: Sendable {
        case bytes([UInt8])
        indirect case keys(field: Int, KeyList)
        indirect case names(field: Int, LeaseKeyCursor)
    }

    /// Pays for the response until the client has taken it.
    var memory: Budget.Share?
    private var parts: [Part] = []
    private(set) var size = 0

    /// Returns the size up to which a message is encoded at once.
    static func copiedBytesMax(on call: any Call) -> Int {
        call.isShortOfMemory ? PieceWriter.shortBytes : 128 << 10
    }

    mutating func append(fieldsOf message: some WireMessage) { append(message.encoded()) }

    /// Appends a repeated field. This walks all its keys.
    mutating func append(_ keys: KeyList, field: Int) {
        var reader = keys.makeReader()
        guard reader.countLeft > 0 else { return }
        while let kv = reader.next() { size += WireSize.bytesField(field, count: kv.bytes.count) }
        parts.append(.keys(field: field, keys))
    }

    /// Appends the keys of a lease as a repeated field. This walks all of them.
    mutating func append(_ names: LeaseKeyCursor, field: Int) {
        for name in names { size += WireSize.bytesField(field, count: name.count) }
        parts.append(.names(field: field, names))
    }

    /// Appends a message as a field.
    mutating func append(_ inner: LargeResponse, field: Int) {
        let part = MessagePart(field: field, fieldBytes: inner.size, bytes: [])
        var head = [UInt8](repeating: 0, count: part.headBytes)
        head.withUnsafeMutableBytes {
            var writer = WireWriter($0)
            part.writeHead(to: &writer)
        }
        append(head)
        for part in inner.parts { add(part) }
        size += inner.size
    }

    private mutating func append(_ bytes: [UInt8]) {
        add(.bytes(bytes))
        size += bytes.count
    }

    /// Joins short runs of bytes, each of which would take ten times its size.
    private mutating func add(_ part: Part) {
        guard case .bytes(let bytes) = part, case .bytes(let last)? = parts.last, last.count < 512
        else { return parts.append(part) }
        parts[parts.count - 1] = .bytes(last + bytes)
    }

    func checkSize() throws(V3Error) {
        guard size > Self.bytesMax else { return }
        throw .exhausted(
            "the response has more than gRPC's \(Self.bytesMax) bytes: read the keys in pages")
    }

    /// Sends the response and finishes the call.
    func reply(to call: any Call) {
        do { try checkSize() } catch { return call.finish(error) }
        send(on: call)
        call.finish(CallStatus.ok)
    }

    func send(on call: any Call) {
        var reader = PartReader(parts: parts[...], memory: memory)
        call.send(size: size) { () -> MessagePart? in reader.next() }
    }
}

private struct PartReader {
    var parts: ArraySlice<LargeResponse.Part>
    let memory: Budget.Share?
    var keys: (field: Int, reader: KeyList.Reader)?
    var names: (field: Int, cursor: LeaseKeyCursor)?

    mutating func next() -> MessagePart? {
        while true {
            if let field = keys?.field, let kv = keys?.reader.next() {
                return MessagePart(field: field, bytes: kv.bytes[...])
            }
            if let field = names?.field, let name = names?.cursor.next() {
                return MessagePart(field: field, bytes: name)
            }
            switch parts.popFirst() {
            case .bytes(let bytes): return MessagePart(bytes: bytes[...])
            case .keys(let field, let list): keys = (field, list.makeReader())
            case .names(let field, let cursor): names = (field, cursor)
            case nil: return nil
            }
        }
    }
}

// MARK: - The responses that can have many keys

extension LargeResponse {
    /// - Parameter response: has no keys.
    init(_ response: RangeResponse, keys: KeyList) {
        self.init()
        append(fieldsOf: RangeResponse(header: response.header))
        append(keys, field: 2)
        append(fieldsOf: RangeResponse(more: response.more, count: response.count))
    }

    init(_ response: RangeResponse) { self.init(response, keys: KeyList(.array(response.kvs))) }

    init(_ response: PutResponse) {
        self.init()
        append(fieldsOf: PutResponse(header: response.header))
        append(KeyList(.array(response.prevKv.map { [$0] } ?? [])), field: 2)
    }

    init(_ response: DeleteRangeResponse) {
        self.init(response, previous: KeyList(.array(response.prevKvs)))
    }

    private init(_ response: DeleteRangeResponse, previous: KeyList) {
        self.init()
        append(fieldsOf: DeleteRangeResponse(header: response.header, deleted: response.deleted))
        append(previous, field: 3)
    }

    init(_ response: TxnResponse) {
        self.init()
        append(fieldsOf: TxnResponse(header: response.header, succeeded: response.succeeded))
        for operation in response.responses { append(Self.operation(operation), field: 3) }
    }

    /// Reads the ranges of a deletion or a transaction.
    init(_ result: DeferredResult, header: ResponseHeader, _ share: Budget.Share) throws(V3Error) {
        var memory = ResponseMemory(share)
        self = try Self.read(result.root, of: result, header: header, &memory).response
        self.memory = memory.settle()
    }

    /// Returns a `ResponseOp`.
    private static func operation(_ response: ResponseOp) -> LargeResponse {
        switch response {
        case .range(let range): LargeResponse(range).wrapped(as: Field.range)
        case .put(let put): LargeResponse(put).wrapped(as: Field.put)
        case .deleteRange(let deletion): LargeResponse(deletion).wrapped(as: Field.deletion)
        case .txn(let nested): LargeResponse(nested).wrapped(as: Field.txn)
        case .empty: LargeResponse()
        }
    }

    /// The fields of a `ResponseOp`.
    private enum Field {
        static let (range, put, deletion, txn) = (1, 2, 3, 4)
    }

    private func wrapped(as field: Int?) -> LargeResponse {
        guard let field else { return self }
        var wrapped = LargeResponse()
        wrapped.append(self, field: field)
        return wrapped
    }

    /// Also returns the response's field in a `ResponseOp`, or nil if it is one.
    ///
    /// - Parameter header: replaces that of the response.
    private static func read(
        _ operation: DeferredResult.Operation, of result: DeferredResult,
        header: ResponseHeader? = nil, _ memory: inout ResponseMemory
    ) throws(V3Error) -> (response: LargeResponse, field: Int?) {
        memory.keep(ResponseMemory.operationBytes)
        switch operation {
        case .ready(let response):
            return (Self.operation(response), nil)
        case .range(let request, let moment):
            let (response, keys) = try result.view(at: moment).list(request, &memory)
            return (LargeResponse(response, keys: keys), Field.range)
        case .deletion(var response, let range, let moment):
            response.header = header ?? response.header
            let cursor = result.view(at: moment).keys(in: range, at: 0)
            let previous = KeyList(.run(cursor, count: Int(response.deleted)))
            return (LargeResponse(response, previous: previous), Field.deletion)
        case .txn(var response, let operations):
            response.header = header ?? response.header
            var whole = LargeResponse(response)
            for operation in operations {
                let (part, field) = try read(operation, of: result, &memory)
                whole.append(part.wrapped(as: field), field: 3)
                try whole.checkSize()
            }
            return (whole, Field.txn)
        }
    }
}
