internal import RaftModel
internal import TextFormats

/// The content of a monitoring endpoint.
package struct Document: Sendable {
    package enum Status: Sendable { case ok, badRequest, forbidden, notImplemented, unavailable }

    /// Selects the headers, which differ between etcd's endpoints.
    package enum Format: Sendable {
        case json, jsonWithClusterID, jsonWithCharset, text, errorText, metrics
    }

    package let status: Status
    package let format: Format
    package let body: [UInt8]

    init(_ status: Status = .ok, _ format: Format, _ body: [UInt8]) {
        (self.status, self.format, self.body) = (status, format, body)
    }

    /// `{"message":…}`
    init(_ status: Status, _ format: Format, message: String) {
        var json = JSONText()
        json.raw("{\"message\":")
        json.string(message)
        json.raw("}")
        self.init(status, format, json.bytes)
    }
}

extension JSONText {
    mutating func number(_ value: some BinaryInteger) { raw(String(value)) }

    /// Appends the id in hexadecimal, without quotes.
    mutating func id(_ member: MemberID) { raw(member.description) }

    /// Appends the time in the format of RFC 3339, without quotes.
    mutating func time(_ unixNanoseconds: Int64) {
        raw(CivilTime(unixNanoseconds: unixNanoseconds).rfc3339)
    }
}
