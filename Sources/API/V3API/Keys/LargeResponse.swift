internal import GRPCServer
internal import NIOCore
internal import ProtoWire
internal import V3Model

/// A response that is encoded as the client takes it. Until then it refers to the store's keys.
///
/// gRPC puts a message's size in front of it, so each part is measured when it is added.
struct LargeResponse: Sendable {
    /// Smaller responses are encoded at once.
    static let bytesMin = 128 << 10
    /// A piece ends with the first key after this size.
    static let pieceBytes = 32 << 10
    /// The most that gRPC's clients take.
    private static let bytesMax = Int(Int32.max)

    fileprivate enum Part: Sendable {
        case bytes([UInt8])
        case keys(field: Int, KeyList)
    }

    private var parts: [Part] = []
    private var size = 0

    mutating func append(fieldsOf message: some WireMessage) { append(message.encoded()) }

    /// Appends a repeated field. This walks all its keys.
    mutating func append(_ keys: KeyList, field: Int) {
        var reader = keys.makeReader()
        while let kv = reader.next() { size += WireSize.bytesField(field, count: kv.bytes.count) }
        parts.append(.keys(field: field, keys))
    }

    /// Appends a message as a field.
    mutating func append(_ inner: LargeResponse, field: Int) {
        var head = [UInt8](
            repeating: 0, count: WireSize.bytesField(field, count: inner.size) - inner.size)
        head.withUnsafeMutableBytes {
            var writer = WireWriter($0)
            writer.bytesFieldHeader(field, count: inner.size)
        }
        append(head)
        parts += inner.parts
        size += inner.size
    }

    private mutating func append(_ bytes: [UInt8]) {
        parts.append(.bytes(bytes))
        size += bytes.count
    }

    func checkSize() throws(V3Error) {
        guard size > Self.bytesMax else { return }
        throw .exhausted(
            "the response has more than gRPC's \(Self.bytesMax) bytes: read the keys in pages")
    }

    /// Sends the response and finishes the call.
    func reply(to call: any Call) {
        do { try checkSize() } catch { return call.finish(error) }
        var writer = Writer(parts: parts[...], bytesLeft: size)
        call.send(size: size) { (buffer: inout ByteBuffer) in writer.write(to: &buffer) }
        call.finish(CallStatus.ok)
    }
}

private struct Writer {
    var parts: ArraySlice<LargeResponse.Part>
    var bytesLeft: Int
    var list: (field: Int, reader: KeyList.Reader)?

    /// Appends a piece, and returns whether more follow.
    mutating func write(to buffer: inout ByteBuffer) -> Bool {
        let start = buffer.writerIndex
        while buffer.writerIndex - start < LargeResponse.pieceBytes {
            if let field = list?.field, let kv = list?.reader.next() {
                buffer.write(kv, field: field)
                continue
            }
            switch parts.popFirst() {
            case .bytes(let bytes): buffer.writeBytes(bytes)
            case .keys(let field, let keys): list = (field, keys.makeReader())
            case nil: return false
            }
        }
        bytesLeft -= buffer.writerIndex - start
        return bytesLeft > 0
    }
}

extension ByteBuffer {
    /// Appends a message as a field of another.
    mutating func write(_ message: some WireMessage, field: Int) {
        let count = message.encodedSize
        let size = WireSize.bytesField(field, count: count)
        writeWithUnsafeMutableBytes(minimumWritableBytes: size) { memory in
            var writer = WireWriter(memory)
            writer.bytesFieldHeader(field, count: count)
            message.encode(to: &writer)
            return size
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

    init(_ response: DeleteRangeResponse) {
        self.init()
        append(fieldsOf: DeleteRangeResponse(header: response.header, deleted: response.deleted))
        append(KeyList(.array(response.prevKvs)), field: 3)
    }

    init(_ response: TxnResponse) {
        self.init()
        append(fieldsOf: TxnResponse(header: response.header, succeeded: response.succeeded))
        for operation in response.responses {
            switch operation {
            case .range(let range): append(range: LargeResponse(range))
            case .deleteRange(let deletion): append(operation: LargeResponse(deletion), field: 3)
            case .txn(let nested): append(txn: LargeResponse(nested))
            case .put, .empty: append(fieldsOf: TxnResponse(responses: [operation]))
            }
        }
    }

    /// Appends the response of a range to that of a transaction.
    mutating func append(range: LargeResponse) { append(operation: range, field: 1) }

    mutating func append(txn: LargeResponse) { append(operation: txn, field: 4) }

    private mutating func append(operation: LargeResponse, field: Int) {
        var wrapped = LargeResponse()
        wrapped.append(operation, field: field)
        append(wrapped, field: 3)
    }
}
