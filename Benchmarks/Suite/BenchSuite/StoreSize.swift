import LoadGenerator

/// A number of keys with values of one size.
package struct StoreSize: Codable, Sendable, Equatable {
    package var keys: Int
    package var valueSizeBytes: Int

    package init(keys: Int, valueSizeBytes: Int = 128) {
        (self.keys, self.valueSizeBytes) = (keys, valueSizeBytes)
    }

    /// Reads `KEYS` or `KEYSxBYTES`. Returns nil for other text.
    package init?(_ text: some StringProtocol) {
        let parts = text.split(separator: "x", omittingEmptySubsequences: false).map { Int($0) }
        guard parts.count <= 2, let keys = parts[0], keys > 0,
            let bytes = parts.count == 2 ? parts[1] : 128, bytes >= 0
        else { return nil }
        self.init(keys: keys, valueSizeBytes: bytes)
    }

    package var text: String { "\(keys)x\(valueSizeBytes)" }

    /// Returns a plan of puts to these keys at full speed.
    func puts(to endpoint: Endpoint) -> BenchPlan {
        var plan = BenchPlan(.put, [endpoint])
        (plan.keyCount, plan.valueSizeBytes, plan.connectionCount) = (keys, valueSizeBytes, 64)
        return plan
    }
}
