internal import Addresses
internal import TextFormats

/// `--feature-gates` of etcd 3.6 and 3.7.
struct FeatureGates: Equatable, Sendable {
    private var gates: [String: Bool] = [:]

    /// The gates without a meaning in kvd, and the reasons.
    private static let withoutEffect: [(names: [String], why: String)] = [
        (["InitialCorruptCheck", "CompactHashCheck"], FlagTable.alwaysVerifies),
        (
            [
                "StopGRPCServiceOnDefrag", "TxnModeWriteWithSharedBuffer",
                "FastLeaseKeepAlive", "PriorityRequest", "AllBeta",
            ], FlagTable.etcdInternals
        ),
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

    /// `AllAlpha` is the default of the gates that etcd calls alpha.
    var setsLocalAddress: Bool { gates["SetMemberLocalAddr"] ?? gates["AllAlpha"] ?? false }

    var writesLeaseCheckpoints: Bool {
        (gates["LeaseCheckpoint"] ?? gates["AllAlpha"]) == true
            || gates["LeaseCheckpointPersist"] == true
    }

    private static let working = [
        "SetMemberLocalAddr", "LeaseCheckpoint", "LeaseCheckpointPersist", "AllAlpha",
    ]

    /// A warning for each gate without effect. An unknown one is no fault, because a later etcd may
    /// have it.
    var notes: [ConfigurationNote] {
        Set(gates.keys).subtracting(Self.working).sorted().map { name in
            let why = Self.withoutEffect.first { $0.names.contains(name) }?.why
            return ConfigurationNote(
                .warning, "flags",
                "feature gate \(name) has no effect: \(why ?? "etcd 3.7 has no such gate")")
        }
    }
}

extension ServerConfiguration {
    mutating func readFeatureGates(_ values: FlagValues) {
        guard let gates = try? FeatureGates(parsing: values.featureGates) else { return }
        notes += gates.notes
        guard gates.setsLocalAddress else { return }
        peerSourceAddress =
            advertisedPeerURLs.first { url in
                let isAddress =
                    url.host.contains(":") || url.host.allSatisfy { $0.isNumber || $0 == "." }
                return isAddress && !url.isUnixSocket && !url.isLoopbackHost
                    && !url.isUnspecifiedHost
            }?.host
        guard peerSourceAddress == nil else { return }
        let text =
            "feature gate SetMemberLocalAddr has no effect: "
            + "\(spelling("initial-advertise-peer-urls")) has only names and loopback addresses"
        notes.append(ConfigurationNote(.warning, "flags", text))
    }
}
