/// A connection that is kept alive for any number of requests. To be used by one thread at a time.
package final class HTTPConnection {
    /// The time limit of each call that sends or reads, unless the call names another.
    package var timeout: Duration
    package var bodyBytesMax = 1 << 30
    private let host: String
    private let stream: SocketStream

    private static let headersMax = 1000

    /// - Parameters:
    ///   - address: the bytes of a `sockaddr`.
    ///   - host: the value of the Host header.
    package init(address: [UInt8], host: String, timeout: Duration) throws(HTTPConnectionError) {
        stream = try SocketStream(address: address, Deadline(after: timeout))
        (self.host, self.timeout) = (host, timeout)
    }

    /// Whether a read has met the end of the connection.
    package var hasEnded: Bool { stream.hasEnded }
    package var wasReset: Bool { stream.wasReset }
    /// The number of TCP segments with data that have arrived.
    package var receivedSegmentCount: Int { stream.receivedSegmentCount }

    // MARK: Requests

    /// Sends a request and reads its whole response.
    ///
    /// - Parameter headers: further header lines, each with its CRLF.
    package func request(
        _ method: String, _ target: String, form: String? = nil, headers: String = ""
    ) throws(HTTPConnectionError) -> HTTPResponse {
        try send(method, target, form: form, headers: headers)
        return try response(to: method)
    }

    /// Sends a request with a JSON body and reads its whole response.
    package func json(
        _ method: String, _ target: String, _ body: String
    ) throws(HTTPConnectionError) -> HTTPResponse {
        try send(start(method, target) + Self.content(body, type: "application/json"))
        return try response(to: method)
    }

    /// Sends a request without waiting for its response.
    package func send(
        _ method: String, _ target: String, form: String? = nil, headers: String = ""
    ) throws(HTTPConnectionError) {
        let content = form.map { Self.content($0, type: "application/x-www-form-urlencoded") }
        try send(start(method, target) + headers + (content ?? "\r\n"))
    }

    package func send(_ text: String) throws(HTTPConnectionError) { try send(Array(text.utf8)) }

    /// Sends bytes as they are. Does not throw if the server has closed the connection, because its
    /// response can still be read.
    package func send(_ bytes: [UInt8]) throws(HTTPConnectionError) {
        try stream.send(bytes, Deadline(after: timeout))
    }

    /// Closes the sending side, so that the server reads the end of its input.
    package func endOutput() { stream.endOutput() }

    private func start(_ method: String, _ target: String) -> String {
        "\(method) \(target) HTTP/1.1\r\nHost: \(host)\r\n"
    }

    private static func content(_ body: String, type: String) -> String {
        "Content-Type: \(type)\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)"
    }

    // MARK: Responses

    /// Reads the next whole response.
    package func response(
        to method: String = "GET", within limit: Duration? = nil
    ) throws(HTTPConnectionError) -> HTTPResponse {
        let deadline = Deadline(after: limit ?? timeout)
        var response = try head(deadline)
        if method != "HEAD" { response.body = try body(of: response, deadline) }
        return response
    }

    /// Reads only the status and the headers, as at the start of a watch.
    package func head(within limit: Duration? = nil) throws(HTTPConnectionError) -> HTTPResponse {
        try head(Deadline(after: limit ?? timeout))
    }

    /// Reads the body that follows `head`.
    package func body(of head: HTTPResponse) throws(HTTPConnectionError) -> [UInt8] {
        try body(of: head, Deadline(after: timeout))
    }

    /// Reads the next chunk of a body. Returns nil at its end, after the trailers.
    package func chunk(within limit: Duration? = nil) throws(HTTPConnectionError) -> [UInt8]? {
        try chunk(bytesMax: bodyBytesMax, Deadline(after: limit ?? timeout))
    }

    /// Reads all bytes until the server closes the connection.
    package func rest() throws(HTTPConnectionError) -> [UInt8] {
        try rest(Deadline(after: timeout))
    }

    /// Whether neither bytes nor the end of the connection arrive in this time.
    package func isSilent(milliseconds: Int) -> Bool {
        !stream.hasInput(Deadline(after: .milliseconds(milliseconds)))
    }

    /// Whether the server closes the connection in this time. Drops the bytes before the end.
    package func endsWithin(milliseconds: Int) -> Bool {
        (try? rest(Deadline(after: .milliseconds(milliseconds)))) != nil
    }

    // MARK: Parsing

    private func head(_ deadline: Deadline) throws(HTTPConnectionError) -> HTTPResponse {
        let first = try stream.line(deadline)
        guard first.starts(with: "HTTP/1.".utf8) else {
            throw .malformed("not an HTTP/1 status line")
        }
        var head = HTTPResponse(statusLine: try Self.text(ofLine: first))
        guard head.status > 0 else { throw .malformed("a status that is not a number") }
        head.headers = try fields(deadline)
        return head
    }

    /// Reads headers or trailers, and the empty line after them.
    private func fields(_ deadline: Deadline) throws(HTTPConnectionError) -> [HTTPResponse.Header] {
        var fields: [HTTPResponse.Header] = []
        while case let line = try line(deadline), !line.isEmpty {
            guard fields.count < Self.headersMax else { throw .malformed("too many headers") }
            guard let colon = line.firstIndex(of: ":") else {
                throw .malformed("a header without a colon: \(line)")
            }
            let value = line[colon...].dropFirst().drop { $0 == " " }
            fields.append(HTTPResponse.Header(name: String(line[..<colon]), value: String(value)))
        }
        return fields
    }

    private func body(
        of head: HTTPResponse, _ deadline: Deadline
    ) throws(HTTPConnectionError) -> [UInt8] {
        if head.status < 200 || head.status == 204 || head.status == 304 { return [] }
        if head["Transfer-Encoding"] == "chunked" {
            var body: [UInt8] = []
            while let chunk = try chunk(bytesMax: bodyBytesMax - body.count, deadline) {
                body += chunk
            }
            return body
        }
        guard let text = head["Content-Length"] else { return try rest(deadline) }
        guard let length = UInt(text) else {
            throw .malformed("a Content-Length that is not a number")
        }
        guard length <= bodyBytesMax else { throw tooLong }
        return try stream.bytes(Int(length), deadline)
    }

    private func chunk(bytesMax: Int, _ deadline: Deadline) throws(HTTPConnectionError) -> [UInt8]?
    {
        guard let size = UInt(try line(deadline).prefix(while: { $0 != ";" }), radix: 16) else {
            throw .malformed("a chunk size that is not a number")
        }
        guard size > 0 else {
            // etcd's gateway ends its errors with trailers.
            _ = try fields(deadline)
            return nil
        }
        guard size <= bytesMax else { throw tooLong }
        let chunk = try stream.bytes(Int(size), deadline)
        guard try line(deadline).isEmpty else { throw .malformed("chunk longer than its size") }
        return chunk
    }

    private func rest(_ deadline: Deadline) throws(HTTPConnectionError) -> [UInt8] {
        guard let rest = try stream.rest(countMax: bodyBytesMax, deadline) else { throw tooLong }
        return rest
    }

    private func line(_ deadline: Deadline) throws(HTTPConnectionError) -> String {
        try Self.text(ofLine: stream.line(deadline))
    }

    private static func text(ofLine line: [UInt8]) throws(HTTPConnectionError) -> String {
        guard line.dropLast().last == 13 else { throw .malformed("a line without CRLF") }
        return String(decoding: line.dropLast(2), as: UTF8.self)
    }

    private var tooLong: HTTPConnectionError {
        .malformed("an answer beyond \(bodyBytesMax >> 20) MiB")
    }
}
