package import Addresses
internal import NIOCore
internal import Glibc

/// Why a port cannot be listened on. Tools search for the first words, which are those of Go's net
/// package: `listen tcp ADDRESS: bind: address already in use`.
package struct ListenerError: Error, Equatable, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        /// The host has no address.
        case noSuchHost
        /// The resolver failed with this text.
        case lookup(String)
        /// `bind` or `listen` failed with this errno.
        case bind(errno: Int32)
        /// The URL is https, and there is no certificate.
        case noTLS
        /// Another kind of file has the name of the unix socket.
        case notASocket
        case other(String)
    }

    package let code: Code
    package let url: EndpointURL
    /// The `address:port` that was tried, or the URL's if it was not resolved.
    package let address: String

    init(_ code: Code, url: EndpointURL, address: SocketAddress? = nil) {
        self.code = code
        self.url = url
        let tried = address.flatMap { address in
            address.ipAddress.map { ip in
                let host = address.protocol == .inet6 ? "[\(ip)]" : ip
                return "\(host):\(url.port)"
            }
        }
        self.address = tried ?? url.address
    }

    init(ofBind error: any Error, url: EndpointURL, address: SocketAddress) {
        let code = (error as? IOError).map { Code.bind(errno: $0.errnoCode) } ?? .other("\(error)")
        self.init(code, url: url, address: url.isUnspecifiedHost ? nil : address)
    }

    package var description: String {
        let start = "listen \(url.isUnixSocket ? "unix" : "tcp") \(address)"
        return switch code {
        case .noSuchHost: "listen tcp: lookup \(url.host): no such host"
        case .lookup(let text): "listen tcp: \(text)"
        case .bind(let number): "\(start): bind: \(Self.text(of: number))"
        case .noTLS: "\(start): https without a certificate"
        case .notASocket: "\(start): the file exists and is not a socket"
        case .other(let problem): "\(start): \(problem)"
        }
    }

    package var advice: String {
        switch code {
        case .noSuchHost, .lookup:
            "Use an address of this machine in \(url), or add \(url.host) to /etc/hosts or DNS."
        case .notASocket: "Move that file away, or choose another name."
        case .bind(EADDRINUSE) where url.isUnixSocket:
            "Stop the program that uses the socket (ss -lxp shows it), or choose another name."
        case .bind where url.isUnixSocket:
            "Name a file in an existing directory that this user may write."
        case .bind(EADDRINUSE):
            "Stop the program that uses the port (ss -ltnp shows it), or choose another port."
        case .bind(EADDRNOTAVAIL):
            "\(url.host) is not an address of this machine: use one that `ip address` shows."
        case .bind(EACCES):
            "Choose a port above 1023, or give the program the capability cap_net_bind_service."
        case .bind, .other: "Check the listen URL \(url)."
        case .noTLS: "Give a certificate and key for \(url), or write http://."
        }
    }

    /// The system's text with a small first letter, as Go writes it.
    static func text(of number: Int32) -> String {
        let full = String(cString: strerror(number))
        return full.prefix(1).lowercased() + full.dropFirst()
    }
}
