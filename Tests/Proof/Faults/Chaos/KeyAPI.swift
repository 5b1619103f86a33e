import Models
import ProcessSupport
import TestSupport

/// The API through which clients operate on keys.
package enum KeyAPI: Int, Sendable {
    case v2 = 2
    case v3 = 3

    /// Sends an operation on a key. Throws if the connection fails.
    typealias Connection = (KeyOperation.Input, _ path: String) throws -> KeyClient.Answer

    /// Returns nil if the member takes no connection.
    func connect(port: Int, timeout: Duration) -> Connection? {
        switch self {
        case .v2:
            guard let connection = try? HTTPConnection(port: port) else { return nil }
            connection.timeout = timeout
            return { try KeyClient.ask($0, $1, on: connection) }
        case .v3:
            guard let client = try? GRPCClient(port: port, timeout: timeout) else { return nil }
            return { try TransactionClient.ask($0, $1, on: client) }
        }
    }
}
