package import NIOCore
package import NIOHTTP1

/// The request line and the headers of a request.
package struct RequestHead: Sendable {
    private enum Fields {
        case decoded(HTTPHeaders)
        /// The header lines, each with its end. Most requests are answered without decoding them.
        case lines(ByteBuffer)
    }

    package let method: HTTPMethod
    /// As in the request line.
    package let target: ByteBuffer
    package let isHTTP10: Bool
    /// The client wants to keep the connection.
    package let keepsAlive: Bool
    private let fields: Fields

    package init(_ head: HTTPRequestHead) {
        (method, target) = (head.method, ByteBuffer(string: head.uri))
        (isHTTP10, keepsAlive) = (head.version.minor == 0, head.isKeepAlive)
        fields = .decoded(head.headers)
    }

    /// Makes the head of a request with HTTP/1.1 whose header lines are valid.
    init(_ method: HTTPMethod, target: ByteBuffer, keepsAlive: Bool, lines: ByteBuffer) {
        (self.method, self.target, self.keepsAlive) = (method, target, keepsAlive)
        (isHTTP10, fields) = (false, .lines(lines))
    }

    /// The memory that the head takes, roughly.
    package var bytesCount: Int {
        let fixed = 256 + target.readableBytes
        switch fields {
        case .decoded(let headers):
            return headers.reduce(fixed) { $0 + $1.name.utf8.count + $1.value.utf8.count + 32 }
        case .lines(let lines): return fixed + lines.readableBytes
        }
    }

    /// The first `Authorization` header. Unlike `headers`, it decodes no other.
    package var authorization: String? {
        guard case .lines(let lines) = fields else { return headers.first(name: "Authorization") }
        return lines.withUnsafeReadableBytes { bytes in
            var reader = HeadReader(bytes)
            while let line = reader.nextLine(), let field = HeadReader.field(in: line) {
                guard field.name.isCaseInsensitively("authorization") else { continue }
                return String(decoding: field.value, as: UTF8.self)
            }
            return nil
        }
    }

    package var headers: HTTPHeaders {
        switch fields {
        case .decoded(let headers): return headers
        case .lines(let lines):
            var headers = HTTPHeaders()
            lines.withUnsafeReadableBytes { bytes in
                var reader = HeadReader(bytes)
                while let line = reader.nextLine(), let field = HeadReader.field(in: line) {
                    headers.add(
                        name: String(decoding: field.name, as: UTF8.self),
                        value: String(decoding: field.value, as: UTF8.self))
                }
            }
            return headers
        }
    }
}
