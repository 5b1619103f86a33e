import LoadGenerator

/// One row of the comparison by the v3 API.
enum V3Trial: String, CaseIterable, Sendable {
    case put, put3 = "put-3"
    case lonePut = "lone-put", lonePut3 = "lone-put-3"
    case get, get3 = "get-3"
    case kubernetes, watch
    case loneGet = "lone-get", range, restart

    var memberCount: Int { [.put3, .lonePut3, .get3].contains(self) ? 3 : 1 }

    /// These share one cluster, whose keys take long to write.
    var needsLargeStore: Bool { [.loneGet, .range, .restart].contains(self) }

    /// Whether its figure is a time and not a rate.
    var isTime: Bool { self == .watch || self == .restart }

    func title(_ large: StoreSize) -> String {
        let members = memberCount == 1 ? "1 member" : "3 members"
        let store = "\(large.keys) keys of \(large.valueSizeBytes) B"
        return switch self {
        case .put, .put3: "put, 256 in flight, \(members)"
        case .lonePut, .lonePut3: "put, one at a time, \(members)"
        case .get, .get3: "linearizable get, 256 in flight, \(members)"
        case .kubernetes: "Kubernetes' mix, 64 in flight, mutual TLS, 20000 keys of 2750 B"
        case .watch: "10000 watches on 100 streams, 1000 puts a second: p99 to the event"
        case .loneGet: "get, one at a time, \(store)"
        case .range: "`limit` 1 over all keys, one at a time, \(store)"
        case .restart: "first write after `kill -9`, \(store)"
        }
    }

    /// Returns the load. For a restart, that is the one that fills the store.
    func plan(_ servers: V3Servers, _ large: StoreSize) -> V3Plan {
        var plan = V3Plan(kind, servers)
        if needsLargeStore {
            (plan.keyCount, plan.valueSizeBytes) = (large.keys, large.valueSizeBytes)
        }
        switch self {
        case .lonePut, .lonePut3, .loneGet, .range: (plan.connectionCount, plan.depth) = (1, 1)
        case .kubernetes: (plan.depth, plan.keyCount, plan.valueSizeBytes) = (4, 20_000, 2750)
        case .put, .put3, .get, .get3, .watch, .restart: break
        }
        return plan
    }

    private var kind: V3Plan.Kind {
        switch self {
        case .put, .put3, .lonePut, .lonePut3, .restart: .put
        case .get, .get3, .loneGet: .get
        case .kubernetes: .kubernetes
        case .watch: .watch
        case .range: .range
        }
    }
}
