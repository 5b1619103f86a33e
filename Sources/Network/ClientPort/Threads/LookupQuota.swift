/// Decides whether the engine runs the reads of a client thread. That pays while writes are
/// frequent and outnumber them. Otherwise the client threads run them, which can be multiplied.
struct LookupQuota {
    private static let entriesPerLookup: UInt64 = 4
    /// Lookups begin with this credit. A few among other reads would save the engine no copy.
    private static let entriesMin: UInt64 = 64
    /// Older entries earn no lookup.
    private static let entriesMax: UInt64 = 1024

    private var spentIndex: UInt64 = 0
    private var tickIndex: UInt64 = 0
    private var isOn = false
    /// As of the last tick.
    private(set) var areWritesFrequent = false

    mutating func take(appliedIndex: UInt64) -> Bool {
        let credit = min(appliedIndex - min(appliedIndex, spentIndex), Self.entriesMax)
        spentIndex = appliedIndex - credit + min(credit, Self.entriesPerLookup)
        isOn = credit >= (isOn ? Self.entriesPerLookup : Self.entriesMin)
        return isOn
    }

    /// Rare writes earn nothing.
    mutating func tick(appliedIndex: UInt64) {
        areWritesFrequent = appliedIndex >= tickIndex + Self.entriesMin
        if !areWritesFrequent { (spentIndex, isOn) = (appliedIndex, false) }
        tickIndex = appliedIndex
    }
}
