internal import Glibc

/// The variables of this process.
package enum Environment {
    /// Returns a variable's value; nil if it is unset or empty. Drops the carriage return that a
    /// file with Windows line ends leaves there.
    package static func value(of name: String) -> String? {
        guard var text = getenv(name).map({ String(cString: $0) }) else { return nil }
        while text.unicodeScalars.last == "\r" { text.unicodeScalars.removeLast() }
        return text.isEmpty ? nil : text
    }
}
