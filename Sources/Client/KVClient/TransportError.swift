internal import AsyncHTTPClient
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import NIOSSL
internal import NameLookup

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Musl)
    internal import Musl
#else
    internal import Darwin
#endif

/// Why a request got no response.
package struct TransportError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Kind: Equatable, Sendable {
        /// The connection was not established. Holds the `errno` of the last attempt, if there is
        /// one.
        case noConnection(errno: Int32?)
        case unknownHost
        /// DNS is down or too slow.
        case lookupFailed
        /// The connection was established, but the TLS handshake failed.
        case handshake
        /// No response arrived in time.
        case timedOut
        /// The connection ended before the response was complete.
        case lost
        case invalidURL
        case certificates
        case cancelled
    }

    package var kind: Kind
    package var description: String
    /// The address that the client tried to connect to, if it is known.
    package var address: String?
    /// Whether the response had begun.
    package private(set) var hasPartialAnswer = false
    package private(set) var tlsProblem: TLSProblem?

    /// The description of a response that cannot be parsed.
    package static let noHTTP =
        "the answer is not HTTP: the URL may have to begin with https, or serves only gRPC. "
        + "An etcd with --listen-client-http-urls serves HTTP at those URLs"

    /// Whether a port that serves only gRPC can cause an error with this description.
    package static func suggestsGRPC(_ description: String) -> Bool {
        [noHTTP, of(.remoteConnectionClosed).description, text(ECONNRESET)].contains(description)
    }

    package static func isTimeout(_ description: String) -> Bool {
        [HTTPClientError.connectTimeout, .deadlineExceeded].contains {
            of($0).description == description
        }
    }

    /// A part of the description of a key that belongs to another certificate.
    package static let wrongKey = "is not the key of"

    package init(_ kind: Kind, _ description: String, address: String? = nil) {
        (self.kind, self.description, self.address) = (kind, description, address)
    }

    init(_ problem: TLSProblem) {
        self.init(.handshake, problem.rawValue)
        tlsProblem = problem
    }

    /// Whether the server cannot have seen the request.
    package var isUnsent: Bool {
        switch kind {
        case .noConnection, .unknownHost, .lookupFailed, .handshake, .invalidURL, .certificates:
            true
        case .timedOut, .lost, .cancelled: false
        }
    }

    /// - Parameter elapsed: the time since the request began.
    package init(_ error: any Error, afterHeaders: Bool = false, elapsed: Duration = .zero) {
        switch error {
        case let error as TransportError: self = error
        case let error as HTTPClientError: self = Self.of(error)
        case let error as NIOConnectionError: self = Self.of(error)
        case let error as LookupError where error.code == .noSuchHost:
            self.init(.unknownHost, "no address for \(error.name)")
        case let error as LookupError: self.init(.lookupFailed, "\(error)")
        case ChannelError.connectTimeout: self = Self.of(.connectTimeout)
        case let error as IOError
        where !afterHeaders && elapsed < Self.connectFailureMax
            && Self.neverConnected.contains(error.errnoCode):
            self.init(.noConnection(errno: error.errnoCode), Self.text(error.errnoCode))
        case let error as IOError: self.init(.lost, Self.text(error.errnoCode))
        case is CancellationError: self.init(.cancelled, "cancelled")
        case NIOSSLError.uncleanShutdown: self = Self.of(.remoteConnectionClosed)
        case NIOSSLError.handshakeFailed: self.init(.handshake, "\(error)")
        case is NIOSSLError, is BoringSSLError, is NIOSSLExtraError:
            // After other errors of TLS the server may have the request.
            let isRefusal = !afterHeaders && TLSProblem("\(error)") != nil
            self.init(isRefusal ? .handshake : .lost, "\(error)")
        case let error as HTTPParserError where error != .invalidEOFState && !afterHeaders:
            self.init(.lost, Self.noHTTP)
        default: self.init(.lost, "\(error)")
        }
        hasPartialAnswer = afterHeaders
        if let problem = TLSProblem(description) {
            (tlsProblem, description) = (problem, problem.rawValue)
        }
    }

    private static func of(_ error: HTTPClientError) -> TransportError {
        switch error {
        case .connectTimeout, .tlsHandshakeTimeout, .getConnectionFromPoolTimeout:
            TransportError(.noConnection(errno: ETIMEDOUT), "connection timed out")
        case .deadlineExceeded: TransportError(.timedOut, "no answer in time")
        case .cancelled: TransportError(.cancelled, "cancelled")
        case .remoteConnectionClosed: TransportError(.lost, "the connection was closed")
        default: TransportError(.lost, error.shortDescription)
        }
    }

    private static func of(_ error: NIOConnectionError) -> TransportError {
        guard let last = error.connectionErrors.last else {
            return TransportError(.unknownHost, "no address for \(error.host)")
        }
        let address = text(of: last.target)
        guard let cause = last.error as? IOError else {
            return TransportError(
                .noConnection(errno: ETIMEDOUT), "connection timed out", address: address)
        }
        return TransportError(
            .noConnection(errno: cause.errnoCode), text(cause.errnoCode), address: address)
    }

    static func text(of address: SocketAddress) -> String? {
        guard let ip = address.ipAddress, let port = address.port else { return nil }
        return ip.contains(":") ? "[\(ip)]:\(port)" : "\(ip):\(port)"
    }

    /// A connection that has sent the request ends with the same errors, but only when its
    /// keep-alives have gone unanswered for a minute.
    private static let connectFailureMax = Duration.seconds(30)
    private static let neverConnected: Set<Int32> = [
        ECONNREFUSED, ENETUNREACH, EHOSTUNREACH, ENOENT, EADDRNOTAVAIL, ENETDOWN, EHOSTDOWN,
    ]

    /// The system's text for an errno, in lower case as in Go's errors.
    private static func text(_ errno: Int32) -> String {
        errno == ECONNREFUSED ? "connection refused" : String(cString: strerror(errno)).lowercased()
    }
}
