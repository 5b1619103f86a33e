internal import CNghttp2

/// The request headers of one method, in the form that libnghttp2 takes.
final class CallHeaders {
    private(set) var fields: [nghttp2_nv] = []

    init(path: String, isSecure: Bool, token: String?) {
        let usual = [
            (":method", "POST"), (":scheme", isSecure ? "https" : "http"), (":path", path),
            (":authority", "kvd-bench"), ("content-type", "application/grpc"), ("te", "trailers"),
        ]
        fields = (usual + (token.map { [("token", $0)] } ?? [])).map { name, value in
            nghttp2_nv(
                name: Self.copy(name), value: Self.copy(value), namelen: name.utf8.count,
                valuelen: value.utf8.count, flags: 0)
        }
    }

    deinit {
        for field in fields {
            field.name.deallocate()
            field.value.deallocate()
        }
    }

    private static func copy(_ text: String) -> UnsafeMutablePointer<UInt8> {
        let start = UnsafeMutablePointer<UInt8>.allocate(capacity: text.utf8.count + 1)
        start.initialize(from: Array(text.utf8), count: text.utf8.count)
        return start
    }
}
