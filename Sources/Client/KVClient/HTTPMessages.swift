internal import NIOHTTP1

/// One HTTP request. Its URL is percent-encoded, its body complete.
package struct HTTPRequest: Sendable {
    package var method: String
    package var url: String
    package var headers: [(name: String, value: String)]
    package var body: [UInt8]?

    package init(
        _ method: String, _ url: String, headers: [(name: String, value: String)] = [],
        body: [UInt8]? = nil
    ) {
        (self.method, self.url, self.headers, self.body) = (method, url, headers, body)
    }
}

package struct HTTPAnswer: Sendable {
    package var status: Int
    package var headers: HTTPAnswerHeaders
    package var body: [UInt8]
}

package struct HTTPAnswerHeaders: Sendable {
    let fields: HTTPHeaders

    /// The first value of a header, whatever the letter case of its name.
    package subscript(name: String) -> String? { fields.first(name: name) }
}
