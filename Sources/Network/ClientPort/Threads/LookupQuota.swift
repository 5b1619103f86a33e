/// Decides which reads of a client thread the engine runs. That pays while writes outnumber them.
/// More reads stay on the client threads, which can be multiplied.
struct LookupQuota {
    private static let entriesPerLookup: UInt64 = 4
    /// Older entries earn no lookup.
    private static let entriesMax: UInt64 = 1024

    private var spentIndex: UInt64 = 0

    mutating func take(appliedIndex: UInt64) -> Bool {
        spentIndex = max(spentIndex, appliedIndex - min(appliedIndex, Self.entriesMax))
        guard appliedIndex >= spentIndex + Self.entriesPerLookup else { return false }
        spentIndex += Self.entriesPerLookup
        return true
    }
}
