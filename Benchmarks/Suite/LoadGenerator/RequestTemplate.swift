/// The bytes of a request, rendered once. Sending copies them and fills in the key and the value's
/// time stamp.
///
///     PUT /v2/keys/bench/0000000000000042 HTTP/1.1␍␊ Host … Content-Length: 134␍␊␍␊
///                        └── key, zero-padded
///     value=00000a3f5c21e4b8k3Jx…
///           └── time stamp: 16 hex digits of the scheduled time, cut to the value's length
///
/// `ValueKind` determines the rest of a value.
package struct RequestTemplate: Sendable {
    private let bytes: [UInt8]
    /// The position after the key's last digit, and the number of digits.
    private let keyEnd: Int
    private let keyDigitCount: Int
    private let stampStart: Int
    private let stampSizeBytes: Int
    private let valueKind: ValueKind
    private let seed: UInt64

    /// The size of a request, which is the same for every key.
    package var sizeBytes: Int { bytes.count }

    /// - Parameter host: the Host header's value, with the port.
    package init(_ operation: Operation, _ plan: BenchPlan, host: String) {
        let keyPlaceholder = String(repeating: "0", count: plan.keySizeBytes)
        let path = "/v2/keys/\(plan.prefix)/\(keyPlaceholder)"
        (valueKind, seed) = (plan.valueKind, plan.seed)
        let headers = plan.headers(host: host)
        switch operation {
        case .put:
            let filler = plan.valueKind.filler(count: plan.valueSizeBytes, seed: plan.seed)
            let body = "value=" + String(decoding: filler, as: UTF8.self)
            let query = plan.ttlSeconds.map { "?ttl=\($0)" } ?? ""
            let head =
                "PUT \(path)\(query) HTTP/1.1\r\n\(headers)"
                + "Content-Type: application/x-www-form-urlencoded\r\n"
                + "Content-Length: \(body.utf8.count)\r\n\r\n"
            bytes = Array((head + body).utf8)
            stampStart = head.utf8.count + "value=".utf8.count
            stampSizeBytes = min(BenchPlan.stampSizeBytes, plan.valueSizeBytes)
            keyEnd = "PUT \(path)".utf8.count
        case .get, .quorumGet:
            let query = operation == .quorumGet ? "?quorum=true" : ""
            bytes = Array("GET \(path)\(query) HTTP/1.1\r\n\(headers)\r\n".utf8)
            stampStart = bytes.count
            stampSizeBytes = 0
            keyEnd = "GET \(path)".utf8.count
        }
        keyDigitCount = plan.keySizeBytes
        precondition(keyDigitCount > 0 && keyEnd >= keyDigitCount && keyEnd < bytes.count)
    }

    /// Writes the request for `key` to the start of `destination`. Returns `sizeBytes`.
    package func render(
        key: Int, stamp: UInt64, into destination: UnsafeMutableRawBufferPointer
    ) -> Int {
        precondition(destination.count >= bytes.count, "the buffer is too small")
        bytes.withUnsafeBytes { destination.copyMemory(from: $0) }
        var rest = key
        var index = keyEnd - 1
        while rest > 0 {
            let (quotient, digit) = rest.quotientAndRemainder(dividingBy: 10)
            destination[index] = 0x30 + UInt8(truncatingIfNeeded: digit)
            rest = quotient
            index -= 1
        }
        assert(index >= keyEnd - keyDigitCount - 1, "the plan was validated")
        if stampSizeBytes > 0 {
            let value = UnsafeMutableRawBufferPointer(
                rebasing: destination[stampStart..<bytes.count])
            valueKind.vary(value, key: key, seed: seed)
        }
        for offset in 0..<stampSizeBytes {
            let nibble = UInt8(truncatingIfNeeded: stamp >> UInt64(60 - 4 * offset)) & 0xF
            destination[stampStart + offset] = nibble < 10 ? 0x30 + nibble : 0x57 + nibble
        }
        return bytes.count
    }
}
