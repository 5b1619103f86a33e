/// The `Surplus` that entries may still take.
package struct Allowance: Sendable {
    /// The room for an entry that adds, and for one that deletes or refreshes. Each uses up both.
    private var additionBytes = 0
    private var deletionBytes = 0
    private var countsPeak = false

    /// Covers only entries without a surplus.
    package init() {}

    /// - Parameters:
    ///   - deletedCountMin: so many keys can be deleted without any room.
    ///   - countsPeak: whether a deletion counts with the old keys that readers can keep.
    package init(additionBytes: Int, deletionBytes: Int, deletedCountMin: Int, countsPeak: Bool) {
        self.additionBytes = max(0, additionBytes)
        self.deletionBytes = max(deletionBytes, deletedCountMin * Surplus.peakBytesPerKey)
        self.countsPeak = countsPeak
    }

    package init(exactly surplus: Surplus) {
        (additionBytes, deletionBytes) = (surplus.addedBytes, surplus.leastBytes)
    }

    package func covers(_ surplus: Surplus) -> Bool {
        let onlyAdds = surplus.deletedCount == 0 && surplus.repeatedBytes == 0
        return surplus.addedBytes <= additionBytes
            && (onlyAdds || bytes(of: surplus) <= deletionBytes)
    }

    /// Returns false, and takes nothing, if it does not cover `surplus`.
    mutating func take(_ surplus: Surplus) -> Bool {
        guard covers(surplus) else { return false }
        reduce(by: bytes(of: surplus))
        return true
    }

    /// Makes room for what an entry that has begun can still take.
    package mutating func limit(to earlier: Allowance) {
        additionBytes = min(additionBytes, earlier.additionBytes)
        deletionBytes = min(deletionBytes, earlier.deletionBytes)
    }

    private mutating func reduce(by bytes: Int) {
        additionBytes = max(0, additionBytes - bytes)
        deletionBytes = max(0, deletionBytes - bytes)
    }

    private func bytes(of surplus: Surplus) -> Int {
        countsPeak ? surplus.peakBytes : surplus.leastBytes
    }
}
