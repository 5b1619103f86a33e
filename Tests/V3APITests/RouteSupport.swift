import ProcessSupport

/// Plain HTTP on the streams of a client of HTTP/2.
extension GRPCClient {
    /// Sends a whole request. A body is a form.
    func begin(
        _ method: String, _ path: String, _ body: String = "", headers: [String: String] = [:]
    ) throws -> GRPCStream {
        let usual = [":method": method, "content-type": "application/x-www-form-urlencoded"]
        metadata = usual.merging(headers) { $1 }
        defer { metadata = [:] }
        let stream = try open(path)
        try stream.send(framed: Array(body.utf8), isLast: true)
        return stream
    }

    func request(
        _ method: String, _ path: String, _ body: String = "", headers: [String: String] = [:]
    ) throws -> (status: Int, text: String, headers: [String: String]) {
        let stream = try begin(method, path, body, headers: headers)
        let text = try stream.text()
        return (stream.headers[":status"].flatMap { Int($0) } ?? 0, text, stream.headers)
    }

    /// Returns when the head of the response has arrived.
    func watch(_ path: String, headers: [String: String] = [:]) throws -> GRPCStream {
        let stream = try begin("GET", path, headers: headers)
        try wait { stream.headers[":status"] != nil }
        return stream
    }
}

extension GRPCStream {
    /// Reads the body up to its end, or until it has this many lines.
    func text(lines: Int = .max) throws -> String {
        var (bytes, count) = ([UInt8](), 0)
        while count < lines, let more = try receiveUnframed() {
            bytes += more
            if lines != .max { count += more.count { $0 == UInt8(ascii: "\n") } }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
