import Addresses

/// The SRV records of a DNS answer.
struct ServiceAnswer: Equatable {
    struct Target: Equatable {
        var priority: UInt16
        var weight: UInt16
        var port: UInt16
        /// Has a trailing dot, as Go prints it.
        var host: String
    }

    let targets: [Target]

    /// Builds a query for the SRV records of a name; nil if the name is invalid.
    static func question(_ name: String, id: UInt16) -> [UInt8]? {
        DNSName(labels: name.split(separator: ".").map(String.init))
            .map { DNSQuestion(.srv, $0).encoded(id: id) }
    }

    /// Returns nil if `bytes` are malformed or do not answer the query with this id.
    init?(_ bytes: [UInt8], id: UInt16) {
        guard let message = DNSMessage(parsing: bytes, readsTruncated: true), message.isAnswer,
            message.id == id
        else { return nil }
        targets = message.answers.compactMap { record in
            // The target "." means that the service is not available.
            guard case .service(let priority, let weight, let port, let host) = record.content,
                !host.isRoot
            else { return nil }
            return Target(priority: priority, weight: weight, port: port, host: "\(host).")
        }
    }
}
