import Foundation
import Platform
import V3Model

/// Writes random messages as JSON, by the names and types that kvd declares.
struct RandomJSON {
    private static let depthMax = 4
    private static let sizes = [0, 1, 2, 3, 127, 128, 300]
    private static let texts = ["", "a", "é€😀", #"\"\\\n\u0001"#, "<&>"]

    var random: SplitMix64

    mutating func object(_ type: any WireMessage.Type, depth: Int = 0) -> String {
        let fields = type.schema.fields
        // kvd has one command for each entry, although etcd's schema does not say so.
        let choices = fields.filter { $0.occurrence == .choice }
        let chosen = choices.isEmpty || depth > Self.depthMax ? nil : random.pick(choices).number
        var members: [String] = []
        for field in fields where field.occurrence != .choice || field.number == chosen {
            let count = field.occurrence == .repeated ? random.pick([0, 1, 3]) : 1
            let values = (0..<count).map { _ in value(field.kind, depth: depth) }
            let text = values.joined(separator: ",")
            members.append(
                #""\#(field.name)":"# + (field.occurrence == .repeated ? "[\(text)]" : text))
        }
        return "{\(members.joined(separator: ","))}"
    }

    private mutating func value(_ kind: MessageSchema.Kind, depth: Int) -> String {
        let number = random.pick([0, 1, 127, 128, .max, 1 << 63, random.next()] as [UInt64])
        switch kind {
        case .int64: return #""\#(Int64(bitPattern: number))""#
        case .uint64: return #""\#(number)""#
        case .uint32: return "\(UInt32(truncatingIfNeeded: number))"
        case .bool: return "\(random.chance(perMille: 500))"
        case .string: return #""\#(random.pick(Self.texts))""#
        case .enumeration(let names): return #""\#(random.pick(names))""#
        case .message(let type): return object(type, depth: depth + 1)
        case .bytes:
            let count = random.pick(Self.sizes)
            let bytes = (0..<count).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            return #""\#(Data(bytes).base64EncodedString())""#
        }
    }
}
