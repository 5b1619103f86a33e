import TextFormats

/// A request for `/health`, `/livez` or `/readyz`, with the parameters of etcd 3.5.
///
///     /health?serializable=true&exclude=NOSPACE&exclude=CORRUPT
///     /livez?verbose                 /livez/serializable_read
///     /readyz?exclude=non_learner    /readyz/linearizable_read?verbose
///
/// Unknown parameters and values are ignored. A probe holds no references, because it is a part of
/// the values that the route table copies for each request.
package struct Probe: Equatable, Sendable {
    enum Kind: String, CaseIterable {
        case health, livez, readyz

        var checks: [Check] {
            switch self {
            case .health: []
            case .livez: [.serializableRead]
            case .readyz: Check.allCases
            }
        }
    }

    enum Check: UInt8, CaseIterable {
        case dataCorruption, serializableRead, linearizableRead, nonLearner

        var name: String {
            switch self {
            case .dataCorruption: "data_corruption"
            case .serializableRead: "serializable_read"
            case .linearizableRead: "linearizable_read"
            case .nonLearner: "non_learner"
            }
        }
    }

    let kind: Kind
    /// One bit for each `Check`.
    private let checkBits: UInt8
    let isVerbose: Bool
    /// nil if the request does not say.
    let isSerializable: Bool?
    let ignoresNoSpace: Bool
    let ignoresCorruption: Bool

    var checks: [Check] { Check.allCases.filter { checkBits >> $0.rawValue & 1 == 1 } }

    /// Returns nil if the path is that of no probe.
    package init?(path: String, query: String) {
        let (path, query) = (path.cut(toBytes: 256), query.cut(toBytes: 1024))
        let parts = path.split(separator: "/", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count > 1, parts[0].isEmpty, let kind = Kind(rawValue: String(parts[1])) else {
            return nil
        }
        let pairs = query.split(separator: "&")
        func values(_ name: String) -> [Substring] {
            pairs.filter { $0.prefix { $0 != "=" } == name }.map { $0.dropFirst(name.count + 1) }
        }
        let excluded = values("exclude")
        // A path that names a check runs it even if it is excluded.
        let checks = kind.checks.filter {
            parts.count > 2 ? parts[2] == $0.name : !excluded.contains($0.name[...])
        }
        guard parts.count == 2 || !checks.isEmpty else { return nil }
        self.kind = kind
        checkBits = checks.reduce(0) { $0 | 1 << $1.rawValue }
        isVerbose = !values("verbose").isEmpty
        isSerializable = values("serializable").first.map { $0 == "true" }
        ignoresNoSpace = excluded.contains("NOSPACE")
        ignoresCorruption = excluded.contains("CORRUPT")
    }
}
