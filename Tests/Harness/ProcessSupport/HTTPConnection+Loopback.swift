import Foundation
package import TestSupport

extension HTTPConnection {
    /// Connects to a port of 127.0.0.1.
    ///
    /// - Parameter timeout: is multiplied by `Patience.factor`.
    package convenience init(port: Int, timeout: Duration = .seconds(20)) throws {
        try self.init(
            address: Socket.loopback(port), host: "127.0.0.1:\(port)",
            timeout: timeout * Patience.factor)
    }
}

extension HTTPResponse {
    /// Empty unless the body is a JSON object.
    package var json: [String: Any] {
        (try? JSONSerialization.jsonObject(with: Data(body))) as? [String: Any] ?? [:]
    }

    /// The `node` of a response about keys.
    package var node: [String: Any] { json["node"] as? [String: Any] ?? [:] }
}
