internal import Glibc
internal import V3Model

/// The variables of this process.
enum Environment {
    /// Returns a variable's value; nil if it is unset or empty. Drops the carriage return that a
    /// file with Windows line ends leaves there.
    static func value(of name: String) -> String? {
        guard let start = getenv(name) else { return nil }
        var text = String(exactBytes: UnsafeRawBufferPointer(start: start, count: strlen(start)))
        while text.unicodeScalars.last == "\r" { text.unicodeScalars.removeLast() }
        return text.isEmpty ? nil : text
    }
}
