internal import HTTPServer
internal import Logging
internal import LogOutput
internal import NIOCore
internal import TextFormats

/// Precedes the TLS handler and answers plain HTTP requests with an error in HTTP. The TLS alert
/// that they would get otherwise is unreadable to such clients.
final class PlainHTTPGuard: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum State {
        case waiting
        case passing
        case refused
    }

    private let security: PortSecurity
    private var state = State.waiting

    init(_ security: PortSecurity) { self.security = security }

    /// Whether bytes were passed on to TLS.
    var hasSeenTLS: Bool { state == .passing }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch state {
        case .passing: context.fireChannelRead(data)
        case .refused: break
        case .waiting:
            let bytes = unwrapInboundIn(data)
            guard Self.isHTTP(bytes) else {
                state = .passing
                return context.fireChannelRead(data)
            }
            state = .refused
            refuse(bytes, context)
        }
    }

    /// Whether the bytes begin with an HTTP method. A TLS record begins with a byte below 32.
    private static func isHTTP(_ bytes: ByteBuffer) -> Bool {
        let word = bytes.readableBytesView.prefix { $0 != UInt8(ascii: " ") }
        let letters = UInt8(ascii: "A")...UInt8(ascii: "Z")
        return !word.isEmpty && word.count <= 16 && word.allSatisfy { letters.contains($0) }
    }

    private func refuse(_ request: ByteBuffer, _ context: ChannelHandlerContext) {
        let port = context.localAddress?.port.map { "\($0)" } ?? ""
        let client = context.remoteAddress?.ipAddress?.withoutIPv4Mapping ?? "?"
        security.logger.warning(
            """
            refused plain HTTP from \(client) on TLS port \(port): it \
            has to use https://
            """)
        let url =
            context.localAddress?.pathname == nil
            ? "https://\(Self.host(in: request) ?? Self.host(of: context))" : "unixs://"
        let body = "client sent plain HTTP to a TLS port; use \(url)\n"
        let answer =
            "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\n"
            + "Content-Length: \(body.utf8.count)\r\nConnection: close\r\n\r\n\(body)"
        context.write(wrapOutboundOut(ByteBuffer(string: answer)), promise: nil)
        context.closeGracefully(.refusal, expectsInput: true)
    }

    private static func host(of context: ChannelHandlerContext) -> String {
        guard let address = context.localAddress, let ip = address.ipAddress?.withoutIPv4Mapping
        else { return "" }
        let host = ip.contains(":") ? "[\(ip)]" : ip
        return "\(host):\(address.port ?? 0)"
    }

    /// Returns the `Host` header's value if it consists of valid characters.
    private static func host(in request: ByteBuffer) -> String? {
        let head = String(decoding: request.readableBytesView.prefix(4096), as: UTF8.self)
        for line in head.split(whereSeparator: \.isNewline) where line.count < 300 {
            let line = line.lowercased()
            guard line.hasPrefix("host:") else { continue }
            let host = line.dropFirst(5).drop { $0 == " " }
            let isHost = host.utf8.allSatisfy { byte in
                switch byte {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"):
                    true
                default: ".-:[]".utf8.contains(byte)
                }
            }
            return isHost && !host.isEmpty ? String(host) : nil
        }
        return nil
    }
}
