internal import V2API
internal import HTTPServer
internal import V2Store
internal import NIOCore
internal import NIOEmbedded
internal import NIOHTTP1

extension BenchmarkedPart {
    private static let form = "value=" + String(repeating: "x", count: 128)
    private static let target = "/v2/keys/bench/0000000000000042"
    private static let request = ByteBuffer(
        string: "PUT \(target) HTTP/1.1\r\nHost: 127.0.0.1:2379\r\n"
            + "Content-Type: application/x-www-form-urlencoded\r\n"
            + "Content-Length: \(form.utf8.count)\r\n\r\n\(form)")

    static let requests = [
        BenchmarkedPart("HTTP request: a usual one, without the decoder") {
            let limits = ConnectionLimits()
            return { count in
                for _ in 0..<count {
                    var bytes = request
                    use(UsualRequest.take(from: &bytes, limits, bodyBytesMax: form.utf8.count))
                }
            }
        },
        BenchmarkedPart("HTTP request: bytes to head, body and end") {
            let channel = EmbeddedChannel()
            let decoder = RequestDecoder(ConnectionLimits(), leftover: DecoderLeftover())
            try? channel.pipeline.syncOperations.addHandler(ByteToMessageHandler(decoder))
            return { count in
                for _ in 0..<count {
                    _ = try? channel.writeInbound(request)
                    while let part = try? channel.readInbound(as: HTTPServerRequestPart.self) {
                        use(part)
                    }
                }
            }
        },
        BenchmarkedPart("put request: route and parameters") {
            let line = bytes(target)
            let body = bytes(form)
            return { count in
                var work = RequestWork()
                line.withUnsafeBytes { line in
                    body.withUnsafeBytes { form in
                        for _ in 0..<count { use(work.parse(target: line, form: form)) }
                    }
                }
            }
        },
        BenchmarkedPart("put answer: JSON body") {
            let store = Store()
            let key = bytes("/1/bench/0000000000000042")
            let event = key.withUnsafeBytes { key in
                put(key, to: store)
                return put(key, to: store)
            }
            return { count in
                guard let event else { return }
                var work = RequestWork()
                for _ in 0..<count { use(work.write(event)) }
            }
        },
    ]
}
