import Glibc

/// A system call on a socket has failed.
package struct SocketError: Error, CustomStringConvertible {
    package let call: String
    /// The errno.
    package let code: Int32

    package var description: String { "\(call) failed: \(errnoText(code))" }
}

/// Returns the C library's text for an errno.
package func errnoText(_ code: Int32) -> String {
    strerror(code).map { String(cString: $0) } ?? "error \(code)"
}
