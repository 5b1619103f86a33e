internal import CommandSupport
internal import Foundation

/// Values as lines of JSON.
enum JSONOutput {
    static func line(_ value: some Encodable) throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return String(decoding: try encoder.encode(value), as: UTF8.self)
    }

    static func show(_ value: some Encodable) throws { Console.print(try line(value)) }
}
