package import Addresses
internal import NIOCore
internal import NIOPosix

/// Why a connection could not be made.
package enum DialError: Error, Equatable, CustomStringConvertible {
    case noTLS(EndpointURL)
    /// The HTTP proxy failed, not the member.
    case proxy(EndpointURL, problem: String)

    /// The system's words alone, for a log line. NIO's texts add descriptors and functions.
    package static func text(of error: any Error) -> String {
        switch error {
        case let error as IOError: ListenerError.text(of: error.errnoCode)
        case let error as NIOConnectionError: text(of: error)
        case ChannelError.connectTimeout(let time):
            "no connection within \(time.nanoseconds / 1_000_000) ms"
        default: "\(error)"
        }
    }

    private static func text(of error: NIOConnectionError) -> String {
        if let failure = error.connectionErrors.first { return text(of: failure.error) }
        return "no address found for \(error.host)"
    }

    package var description: String {
        switch self {
        case .noTLS(let url):
            "\(url) asks for TLS, which this member is not configured for: "
                + "set --peer-trusted-ca-file, --peer-cert-file and --peer-key-file"
        case .proxy(let url, let problem): "proxy \(url): \(problem)"
        }
    }
}
