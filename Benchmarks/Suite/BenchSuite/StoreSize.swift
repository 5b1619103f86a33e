import LoadGenerator

/// A number of keys with values of one size.
struct StoreSize: Codable, Sendable, Equatable {
    var keys: Int
    var valueSizeBytes: Int

    init(keys: Int, valueSizeBytes: Int = 128) {
        (self.keys, self.valueSizeBytes) = (keys, valueSizeBytes)
    }

    /// Reads `KEYS` or `KEYSxBYTES`. Returns nil for other text.
    init?(_ text: some StringProtocol) {
        let parts = text.split(separator: "x", omittingEmptySubsequences: false).map { Int($0) }
        guard parts.count <= 2, let keys = parts[0], keys > 0,
            let bytes = parts.count == 2 ? parts[1] : 128, bytes >= 0
        else { return nil }
        self.init(keys: keys, valueSizeBytes: bytes)
    }

    var text: String { "\(keys)x\(valueSizeBytes)" }

    /// Returns a plan of puts to these keys at full speed.
    func puts(to endpoints: [Endpoint]) -> BenchPlan {
        var plan = BenchPlan(.put, endpoints)
        (plan.keyCount, plan.valueSizeBytes, plan.connectionCount) = (keys, valueSizeBytes, 64)
        return plan
    }
}
