import Glibc
import NIOCore

/// Why a question has no answer, in the words of Go's resolver.
package struct DNSError: Error, Equatable, CustomStringConvertible {
    enum Code: Equatable {
        case noSuchHost
        case silent
        case misbehaving(String)
    }

    let name: DNSName
    let server: SocketAddress
    let code: Code
    /// The call on the UDP socket that failed, and why.
    var socketFailure: String?

    package var description: String { text(reason) }

    package var isTimeout: Bool { code == .silent }

    var lookupCode: LookupError.Code { code == .noSuchHost ? .noSuchHost : .failed(reason) }

    private var reason: String {
        switch code {
        case .noSuchHost: "no such host"
        case .silent: "i/o timeout"
        case .misbehaving(let what): "server misbehaving (\(what))"
        }
    }

    /// The description with the socket's call and addresses, as etcdctl prints it.
    package var detailedDescription: String { socketFailure.map(text) ?? description }

    /// - Parameter local: the socket's own address; nil if it is not connected.
    mutating func explain(_ error: any Error, at local: SocketAddress?) {
        let reason = (error as? IOError).map {
            String(cString: strerror($0.errnoCode)).lowercased()
        }
        guard let local else {
            socketFailure = reason.map { "dial udp \(Self.text(server)): connect: \($0)" }
            return
        }
        let cause = reason.map { "read: \($0)" } ?? "i/o timeout"
        socketFailure = "read udp \(Self.text(local))->\(Self.text(server)): \(cause)"
    }

    private func text(_ reason: String) -> String {
        "lookup \(name) on \(Self.text(server)): \(reason)"
    }

    private static func text(_ address: SocketAddress) -> String {
        "\(address.ipAddress ?? "?"):\(address.port ?? 0)"
    }
}
