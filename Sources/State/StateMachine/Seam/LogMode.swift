package import Cluster

/// Whose rules the entries of the log follow.
///
///              importEtcdData               the cluster's version is 3.5 to 3.7
///     own ──────────────────────▶ imported ─────────────────────────────────▶ awaitingPeers
///      │                             │                                             │
///      └─────────────────────────────┴──────────── shareLog ──▶ shared ◀───────────┘
///
/// The entry `EtcdAdoption` leads from each mode back to `own`, for good. The mode is derived from
/// the state, so a snapshot and a replay restore it.
package enum LogMode: Equatable, Sendable {
    case own
    /// The v3 state is that of an etcd with which kvd shares no log. v3 takes no writes yet.
    case imported
    /// Entries are etcd's, because a member that has not been heard may still run it.
    case awaitingPeers
    /// Entries have the effects that they have in this release, also if all members are kvds.
    case shared(EtcdRelease)

    /// Each entry asks for this, and `==` would compare releases.
    var isOwn: Bool { if case .own = self { true } else { false } }

    /// Whether each new entry must be one that an etcd can apply.
    package var admitsEtcds: Bool {
        switch self {
        case .own, .imported: false
        case .awaitingPeers, .shared: true
        }
    }

    package var release: EtcdRelease? {
        if case .shared(let release) = self { release } else { nil }
    }
}
