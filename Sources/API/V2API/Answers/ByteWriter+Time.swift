internal import Cluster
internal import TextFormats

extension ByteWriter {
    /// See `CivilTime.rfc3339`.
    mutating func append(rfc3339 unixNanoseconds: Int64) {
        CivilTime(unixNanoseconds: unixNanoseconds).withRFC3339 { append($0) }
    }

    /// See `CivilTime.httpDate`.
    mutating func append(httpDate unixSeconds: Int64) {
        CivilTime(unixSeconds: unixSeconds).withHTTPDate { append($0) }
    }

    /// `.` and the digits without trailing zeros, or nothing for zero.
    mutating func append(fraction: UInt64, digits: Int) {
        guard fraction > 0 else { return }
        var (rest, width) = (fraction, digits)
        while rest.isMultiple(of: 10) { (rest, width) = (rest / 10, width - 1) }
        append(UInt8(ascii: "."))
        append(padded: rest, width: width)
    }
}
