/// Translations of whole messages. Each call prepares a schema, so a server keeps its own.
extension WireMessage {
    /// Reads the first object of `json`.
    package init(json: [UInt8]) throws(JSONMessageError) {
        let wire = json.withUnsafeBytes { bytes in
            var reader = JSONToWire(bytes, JSONSchema(Self.self))
            return Result { () throws(JSONMessageError) in try reader.next() }
        }
        guard let wire = try wire.get() else {
            throw JSONMessageError(description: "expected an object")
        }
        do { self = try Self.decode(wire) } catch {
            throw JSONMessageError(description: "\(error)")
        }
    }

    package func json(_ style: WireToJSON.Style = .gateway) -> [UInt8] {
        var json: [UInt8] = []
        encoded().withUnsafeBytes { wire in
            var writer = WireToJSON(JSONSchema(Self.self), size: wire.count, style: style)
            writer.add(wire, to: &json)
        }
        return json
    }
}
