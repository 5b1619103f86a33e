import Foundation
import Platform
import Testing
import V3Model

@Suite struct WritingTests {
    @Test func writesEtcdsForms() {
        let kv = KeyValue(key: [97], modRevision: 3, lease: -1)
        let response = TxnResponse(
            header: ResponseHeader(clusterID: .max),
            responses: [.range(RangeResponse(kvs: [kv, kv], more: true)), .put(PutResponse())])
        let (quoted, bare) = (
            #"{"key":"YQ==","mod_revision":"3","lease":"-1"}"#,
            #"{"key":"YQ==","mod_revision":3,"lease":-1}"#
        )
        #expect(
            text(response.json())
                == #"{"header":{"cluster_id":"18446744073709551615"},"responses":["#
                + #"{"response_range":{"kvs":[\#(quoted),\#(quoted)],"more":true}},"#
                + #"{"response_put":{}}]}"#)
        #expect(
            text(response.json(.goStructs))
                == #"{"header":{"cluster_id":18446744073709551615},"responses":["#
                + #"{"Response":{"response_range":{"kvs":[\#(bare),\#(bare)],"more":true}}},"#
                + #"{"Response":{"response_put":{}}}]}"#)
        #expect(text(HashResponse(hash: .max).json()) == #"{"hash":4294967295}"#)
        let compare = Compare(target: .create, operand: .createRevision(0))
        #expect(text(compare.json()) == #"{"target":"CREATE","create_revision":"0"}"#)
    }

    @Test func base64AgreesWithFoundation() {
        var random = SplitMix64(seed: 1)
        for count in 0..<200 {
            let bytes = (0..<count).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            var encoded: [UInt8] = []
            bytes.withUnsafeBytes { Base64.encode($0, to: &encoded) }
            #expect(text(encoded) == Data(bytes).base64EncodedString())
        }
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>) func randomMessagesSurviveInAnyPieces(
        _ seed: UInt64
    ) throws {
        var random = SplitMix64(seed: seed)
        for _ in 0..<40 {
            try check(TxnRequest.self, &random)
            try check(TxnResponse.self, &random)
            try check(WatchRequest.self, &random)
            try check(WatchResponse.self, &random)
            try check(StatusResponse.self, &random)
            try check(HashKVResponse.self, &random)
        }
    }

    @Test func aLargeValueIsWrittenWhileItArrives() {
        let wire = PutRequest(key: [1], value: [UInt8](repeating: 0, count: 9000)).encoded()
        var (writer, json) = (WireToJSON(JSONSchema(PutRequest.self), size: wire.count), [UInt8]())
        wire.prefix(3100).withUnsafeBytes { writer.add($0, to: &json) }
        #expect(json.count > 4000)
    }

    private func check<Message: WireMessage>(_: Message.Type, _ random: inout SplitMix64) throws {
        let message = try Message.decode(random.message(Message.schema, depth: 0))
        var (wire, json) = (message.encoded()[...], [UInt8]())
        var writer = WireToJSON(JSONSchema(Message.self), size: wire.count)
        repeat {
            #expect(!writer.isComplete)
            let piece = wire.prefix(1 + Int(random.next() % 9))
            piece.withUnsafeBytes { writer.add($0, to: &json) }
            wire = wire.dropFirst(piece.count)
        } while !wire.isEmpty
        #expect(writer.isComplete && json == message.json())
        #expect(try JSONSerialization.jsonObject(with: Data(json)) is [String: Any])
        #expect(try Message(json: json) == message)
    }

    private func text(_ json: [UInt8]) -> String { String(decoding: json, as: UTF8.self) }
}

extension SplitMix64 {
    /// Returns protobuf with random fields of the schema.
    fileprivate mutating func message(_ schema: MessageSchema, depth: Int) -> [UInt8] {
        var wire: [UInt8] = []
        for field in schema.fields where depth < 5 {
            for _ in 0..<next() % (field.occurrence == .repeated ? 3 : 2) {
                let payload: [UInt8]
                switch field.kind {
                case .bytes:
                    payload = (0..<next() % 20).map { _ in UInt8(truncatingIfNeeded: next()) }
                case .string: payload = Array("a\"\\\n\0<é😀\u{2028}".prefix(Int(next() % 10)).utf8)
                case .message(let type): payload = message(type.schema, depth: depth + 1)
                default:
                    wire +=
                        Self.varint(UInt64(field.number << 3))
                        + Self.varint(next() >> (next() % 65))
                    continue
                }
                wire +=
                    Self.varint(UInt64(field.number << 3 | 2)) + Self.varint(UInt64(payload.count))
                wire += payload
            }
        }
        return wire
    }

    private static func varint(_ value: UInt64) -> [UInt8] {
        value < 0x80 ? [UInt8(value)] : [UInt8(value & 0x7f) | 0x80] + varint(value >> 7)
    }
}
