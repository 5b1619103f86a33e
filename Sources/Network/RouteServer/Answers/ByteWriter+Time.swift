internal import TextFormats

extension ByteWriter {
    /// See `CivilTime.rfc3339`.
    package mutating func append(rfc3339 unixNanoseconds: Int64) {
        CivilTime(unixNanoseconds: unixNanoseconds).withRFC3339 { append($0) }
    }

    /// See `CivilTime.httpDate`.
    package mutating func append(httpDate unixSeconds: Int64) {
        CivilTime(unixSeconds: unixSeconds).withHTTPDate { append($0) }
    }
}
