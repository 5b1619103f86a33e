/// The kinds of requests that are counted separately.
package enum RequestKind: UInt8, CaseIterable, Sendable {
    // Requests for `/v2/keys`.
    case get, quorumGet, head, put, post, delete, watch
    case members, machines, stats, auth, version, health, status, backup, metrics, debug, log, page
    /// The v3 API as JSON.
    case gateway
    /// Unknown paths and malformed requests.
    case other

    /// etcd's label for requests for `/v2/keys`; nil for all others.
    package var keysMethod: String? {
        switch self {
        case .get, .watch: "GET"
        case .quorumGet: "QGET"
        case .head: "HEAD"
        case .put: "PUT"
        case .post: "POST"
        case .delete: "DELETE"
        default: nil
        }
    }

    var isWrite: Bool { self == .put || self == .post || self == .delete }

    /// The kinds for `/v2/keys` with etcd's label. Watches count as GET.
    static let ofKeys = allCases.filter { $0 != .watch }.compactMap { kind in
        kind.keysMethod.map { (kind: kind, method: $0) }
    }
    /// All others. kvd's own metrics use their names.
    static let ofRoutes = allCases.filter { $0.keysMethod == nil }
}
