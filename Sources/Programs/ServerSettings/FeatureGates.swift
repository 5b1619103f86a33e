internal import TextFormats

/// `--feature-gates` of etcd 3.6 and 3.7.
struct FeatureGates: Equatable, Sendable {
    private var gates: [String: Bool] = [:]

    /// The gates without a meaning in kvd, and the reasons.
    private static let withoutEffect: [(names: [String], why: String)] = [
        (["InitialCorruptCheck", "CompactHashCheck"], FlagTable.alwaysVerifies),
        (
            [
                "StopGRPCServiceOnDefrag", "TxnModeWriteWithSharedBuffer", "LeaseCheckpoint",
                "LeaseCheckpointPersist", "FastLeaseKeepAlive", "PriorityRequest", "AllAlpha",
                "AllBeta",
            ], FlagTable.v3Only
        ),
        (["SetMemberLocalAddr"], "the system's routes choose the source address of peer calls"),
    ]

    init(parsing text: String) throws(ValueError) {
        for item in text.listItems {
            let parts = item.split(separator: "=", maxSplits: 1).map { String($0).trimmingSpaces() }
            guard parts.count == 2, let isOn = GoValue.bool(parts[1]) else {
                throw ValueError(
                    "\(item) has no boolean value",
                    advice: "Write it like InitialCorruptCheck=true.")
            }
            gates[parts[0]] = isOn
        }
    }

    /// A warning for each gate. An unknown one is no fault, because a later etcd may have it.
    var notes: [ConfigurationNote] {
        gates.keys.sorted().map { name in
            let why = Self.withoutEffect.first { $0.names.contains(name) }?.why
            return ConfigurationNote(
                .warning, "flags",
                "feature gate \(name) has no effect: \(why ?? "etcd 3.7 has no such gate")")
        }
    }
}
