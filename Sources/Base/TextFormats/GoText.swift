/// Formats text as Go's `fmt` does.
package enum GoText {
    /// Returns `%q` of the text. Unlike `quotedAsGo`, it also escapes invisible characters outside
    /// ASCII.
    package static func quoted(_ text: String) -> String { escapingInvisible(text.quotedAsGo) }

    /// Replaces each character that Go does not print by its `\u` escape.
    package static func escapingInvisible(_ text: String) -> String {
        var result = ""
        for scalar in text.unicodeScalars {
            if isPrintable(scalar) {
                result.unicodeScalars.append(scalar)
            } else {
                result +=
                    scalar.value > 0xffff
                    ? "\\U" + hex(scalar.value, digits: 8) : "\\u" + hex(scalar.value, digits: 4)
            }
        }
        return result
    }

    private static func isPrintable(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .control, .format, .surrogate, .privateUse, .unassigned, .lineSeparator,
            .paragraphSeparator:
            false
        case .spaceSeparator: scalar == " "
        default: true
        }
    }

    private static func hex(_ value: UInt32, digits: Int) -> String {
        let text = String(value, radix: 16)
        return String(repeating: "0", count: max(0, digits - text.count)) + text
    }
}
