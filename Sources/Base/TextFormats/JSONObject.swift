/// Writes one JSON object without white space. Its fields are in the order of the calls.
package struct JSONObject: Sendable {
    private var text = JSONText()
    private var isEmpty = true

    package init() { text.raw("{") }

    package var bytes: [UInt8] { text.bytes + [UInt8(ascii: "}")] }

    private mutating func name(_ name: String) {
        text.raw(isEmpty ? "\"\(name)\":" : ",\"\(name)\":")
        isEmpty = false
    }

    package mutating func number(_ name: String, _ value: some BinaryInteger) {
        self.name(name)
        text.raw("\(value)")
    }

    package mutating func flag(_ name: String, _ value: Bool) {
        self.name(name)
        text.raw(value ? "true" : "false")
    }

    package mutating func string(_ name: String, _ value: String) {
        self.name(name)
        text.string(value)
    }

    package mutating func strings(_ name: String, _ values: [String]) {
        self.name(name)
        text.strings(values)
    }

    package mutating func object(_ name: String, _ value: JSONObject) {
        self.name(name)
        text.raw(value.bytes)
    }

    package mutating func objects(_ name: String, _ values: [JSONObject]) {
        self.name(name)
        text.raw(Self.list(values))
    }

    /// Returns the array of these objects.
    package static func list(_ objects: [JSONObject]) -> [UInt8] {
        [UInt8(ascii: "[")] + objects.map(\.bytes).joined(separator: [UInt8(ascii: ",")])
            + [UInt8(ascii: "]")]
    }
}
