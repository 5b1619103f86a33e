/// The fields of a message and of all messages within it, prepared for translation.
package struct JSONSchema: Sendable {
    enum Kind {
        case int64, uint64, uint32, bool, bytes, string
        case enumeration([[UInt8]])
        /// An index into `messages`, because a transaction contains itself.
        case message(Int)

        var isVarint: Bool {
            switch self {
            case .int64, .uint64, .uint32, .bool, .enumeration: true
            case .bytes, .string, .message: false
            }
        }
    }

    struct Field {
        let number: Int
        let name: [UInt8]
        let camelCaseName: [UInt8]
        let kind: Kind
        let occurrence: MessageSchema.Occurrence
    }

    /// The first one is the outermost.
    private(set) var messages: [[Field]] = []

    package init(_ type: any WireMessage.Type) {
        var indices: [ObjectIdentifier: Int] = [:]
        _ = add(type, &indices)
    }

    private mutating func add(
        _ type: any WireMessage.Type, _ indices: inout [ObjectIdentifier: Int]
    ) -> Int {
        if let index = indices[ObjectIdentifier(type)] { return index }
        let index = messages.count
        indices[ObjectIdentifier(type)] = index
        messages.append([])
        for field in type.schema.fields {
            let kind: Kind =
                switch field.kind {
                case .int64: .int64
                case .uint64: .uint64
                case .uint32: .uint32
                case .bool: .bool
                case .bytes: .bytes
                case .string: .string
                case .enumeration(let names): .enumeration(names.map { Array($0.utf8) })
                case .message(let inner): .message(add(inner, &indices))
                }
            messages[index].append(
                Field(
                    number: field.number, name: Array(field.name.utf8),
                    camelCaseName: Self.camelCase(field.name), kind: kind,
                    occurrence: field.occurrence))
        }
        return index
    }

    private static func camelCase(_ name: String) -> [UInt8] {
        let words = name.split(separator: "_")
        let capitalized = words.dropFirst().map { $0.prefix(1).uppercased() + $0.dropFirst() }
        return Array(((words.first ?? "") + capitalized.joined()).utf8)
    }
}
