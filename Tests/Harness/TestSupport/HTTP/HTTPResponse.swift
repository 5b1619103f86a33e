/// A response as it was received.
package struct HTTPResponse: Equatable, Sendable {
    package struct Header: Equatable, Sendable {
        package let name: String
        package let value: String
    }

    package var statusLine: String
    /// The headers in their order and spelling.
    package var headers: [Header]
    /// The body, with its chunks joined.
    package var body: [UInt8]

    package init(statusLine: String, headers: [Header] = [], body: [UInt8] = []) {
        (self.statusLine, self.headers, self.body) = (statusLine, headers, body)
    }

    /// 0 if the status line has no number.
    package var status: Int { Int(statusLine.split(separator: " ").dropFirst().first ?? "") ?? 0 }
    package var text: String { String(decoding: body, as: UTF8.self) }

    /// The value of the first header with this name, in any case.
    package subscript(name: String) -> String? {
        let name = name.lowercased()
        return headers.first { $0.name.lowercased() == name }?.value
    }
}
