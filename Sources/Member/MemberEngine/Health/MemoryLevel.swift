package import Platform

/// How near a member is to its memory limit. Heartbeats carry the raw values.
package enum MemoryLevel: UInt64, Comparable, Sendable {
    case ample = 0
    /// The history for watches is short, and writes are refused soon.
    case scarce = 1
    /// Writes that grow the store are refused. The rest of the limit is for a restart, and for the
    /// old values that a snapshot in progress keeps.
    case full = 2
    /// That rest is running out, so only writes that take no memory go on.
    case exhausted = 3

    /// The shares of the limit at which a level begins, in percent. The resident size decides when
    /// free memory lies in pieces that malloc can neither return nor use for new values.
    private static let thresholds: [(level: MemoryLevel, used: Int, resident: Int)] = [
        (.exhausted, exhaustedPercent, 95), (.full, fullPercent, 90), (.scarce, 65, 90),
    ]
    package static let fullPercent = 75
    static let exhaustedPercent = 85
    /// Below this limit a tenth is too little to send a follower the log or a snapshot, whose
    /// buffers fit into no hole of the heap. The resident shares are five percent lower there.
    private static let smallLimitBytes = 128 << 20

    /// A level ends some percent below its beginning, so that it does not flap.
    package init(_ use: MemoryUse, after previous: MemoryLevel) {
        let margin = use.limitBytes < Self.smallLimitBytes ? 5 : 0
        let reached = Self.thresholds.first { level, used, resident in
            let isKept = level <= previous
            return use.usedBytes >= use.bytes(percent: used - (isKept ? 5 : 0))
                || use.residentBytes >= use.bytes(percent: resident - margin - (isKept ? 2 : 0))
        }
        self = reached?.level ?? .ample
    }

    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}
