internal import CNghttp2

/// Checks the fields of one request as Go's servers do.
///
/// libnghttp2's own check is stricter. It refuses the `:authority` of etcd's Go clients, which is
/// an URL, the path of a socket, or `#initially=[URL]`.
struct FieldSyntax {
    /// One bit for each pseudo-header that has come.
    private var pseudoHeaders: UInt8 = 0
    private var hasRegularField = false

    /// Returns the fault of the next field, or nil if it has none.
    mutating func fault(name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) -> String? {
        guard nghttp2_check_header_value(value.octets, value.count) != 0 else {
            return "the value of a header has a control character"
        }
        guard name.first == UInt8(ascii: ":") else {
            hasRegularField = true
            let isToken = nghttp2_check_header_name(name.octets, name.count) != 0
            return isToken ? nil : "the name of a header is not a token in lower case"
        }
        guard let bit = Self.bit(of: name), pseudoHeaders & bit == 0, !hasRegularField else {
            return "a pseudo-header is unknown, repeated or too late"
        }
        pseudoHeaders |= bit
        return nil
    }

    private static func bit(of name: UnsafeRawBufferPointer) -> UInt8? {
        if name.equals(":method") { return 1 }
        if name.equals(":scheme") { return 2 }
        if name.equals(":path") { return 4 }
        return name.equals(":authority") ? 8 : nil
    }
}

extension UnsafeRawBufferPointer {
    var octets: UnsafePointer<UInt8>? { baseAddress?.assumingMemoryBound(to: UInt8.self) }
}
