import Foundation

/// Values as lines of JSON.
enum JSONOutput {
    /// Returns a line for standard output.
    static func line(_ value: some Encodable) throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let json = String(decoding: try encoder.encode(value), as: UTF8.self)
        return Console.printsToTerminal ? TerminalText.escaped(json: json) : json
    }

    static func show(_ value: some Encodable) throws { Console.print(try line(value)) }
}
