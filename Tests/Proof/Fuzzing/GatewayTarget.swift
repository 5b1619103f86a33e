import V3Model

extension FuzzTarget {
    /// The first byte selects the message. The rest is read as JSON, and as protobuf.
    static let gatewayJSON = FuzzTarget(
        "gateway-json", "messages of the v3 API as JSON, in both directions",
        tokens: [
            "{", "}", "[", "]", ":", ",", "\"", "null", "true", "\\u0000", "\\ud800", "=", "==",
            "-9223372036854775808", "18446744073709551616", "1e19", "2.50e1", "\"key\":",
            "\"rangeEnd\":", "\"success\":[{\"request_txn\":{", "\"compare\":[{", "\"filters\":[",
            "\"NODELETE\"", "\"events\":[{\"kv\":{", "\"peerURLs\":[",
        ]
    ) { input in
        guard let selector = input.first else { return false }
        let (type, schema) = gatewayMessages[Int(selector) % gatewayMessages.count]
        let bytes = UnsafeRawBufferPointer(rebasing: input.dropFirst())
        var (whole, pieces) = (
            WireToJSON(schema, size: bytes.count), WireToJSON(schema, size: bytes.count)
        )
        var (json, joined) = ([UInt8](), [UInt8]())
        whole.add(bytes, to: &json)
        var splitter = InputSplitter(of: bytes)
        splitter.forEach(of: bytes) { pieces.add($0, to: &joined) }
        try require(bytes.isEmpty || json == joined, "pieces give other JSON than the whole")
        var reader = JSONToWire(bytes, schema)
        guard let wire = try? reader.next() else { return false }
        try checkRoundTrip(type, wire)
        return true
    }

    private static let gatewayMessages =
        ([
            TxnRequest.self, WatchRequest.self, WatchResponse.self, MemberAddResponse.self,
        ] as [any WireMessage.Type]).map { ($0, JSONSchema($0)) }

    private static func checkRoundTrip<Message: WireMessage>(_: Message.Type, _ wire: [UInt8])
        throws
    {
        do {
            let message = try Message.decode(wire)
            // A response replaces the bytes of a text that are not UTF-8, and a request keeps them.
            let isUTF8 = String(validating: message.json(.request), as: UTF8.self) != nil
            for style in [WireToJSON.Style.request] + (isUTF8 ? [.gateway] : []) {
                let again = try? Message(json: message.json(style))
                try require(again == message, "\(message) became \(String(describing: again))")
            }
        } catch MessageError.tooDeep {}
    }
}
