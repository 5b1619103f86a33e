internal import NIOHTTP1

/// The features that a member supports beyond etcd 2.3. kvd lists them in a header of its requests
/// and answers on the peer port. etcd neither sends the header nor reads it.
///
///     X-Kvd-Features: prevote,checkquorum,readindex,transfer,batch,snapshots,newcomers,ordered
///
/// Unknown names are ignored, so that later versions can add some.
package struct PeerFeatures: OptionSet, Hashable, Sendable {
    package let rawValue: UInt32

    package init(rawValue: UInt32) { self.rawValue = rawValue }

    /// Answers pre-votes.
    package static let preVote = PeerFeatures(rawValue: 1 << 0)
    /// Ignores candidates while its leader is alive, and answers a leader of a past term.
    package static let checkQuorum = PeerFeatures(rawValue: 1 << 1)
    /// Answers read-index requests, and returns the context of heartbeats.
    package static let readIndex = PeerFeatures(rawValue: 1 << 2)
    /// Starts an election when its leader asks for one.
    package static let leaderTransfer = PeerFeatures(rawValue: 1 << 3)
    /// Accepts several proposals in one message.
    package static let batchedProposals = PeerFeatures(rawValue: 1 << 4)

    /// Reads the cluster's time from a SYNC that is a step of a large expiry.
    package static let expirySteps = PeerFeatures(rawValue: 1 << 12)

    /// Accepts snapshots as streamed files.
    package static let snapshots = PeerFeatures(rawValue: 1 << 5)

    /// Knows learners, and promotes them when it leads.
    package static let learners = PeerFeatures(rawValue: 1 << 6)
    /// Appends ordered proposals in their term and order only, and passes none of them on.
    package static let orderedProposals = PeerFeatures(rawValue: 1 << 7)

    /// Applies v3 entries, and reads snapshots with v3 parts.
    package static let v3 = PeerFeatures(rawValue: 1 << 13)

    /// Keeps the bytes of v3 users' and roles' names that are not UTF-8.
    package static let byteNames = PeerFeatures(rawValue: 1 << 20)

    /// Can share a log with etcd 3, and waits for its adoption.
    package static let sharedLog = PeerFeatures(rawValue: 1 << 21)

    /// Applies the shared log by exact rules: see `EtcdRelease.isExact`.
    package static let exactRules = PeerFeatures(rawValue: 1 << 22)

    /// Everything that this version supports.
    package static let supported = baseline.union([
        .orderedProposals, .expirySteps, .v3, .byteNames, .sharedLog,
    ])

    /// A member with these features counts as a kvd. The set never grows, so that all released
    /// versions recognize each other as kvds.
    package static let baseline: PeerFeatures = [
        .preVote, .checkQuorum, .readIndex, .leaderTransfer, .batchedProposals, .snapshots,
        .learners,
    ]

    package static let headerName = "X-Kvd-Features"

    private static let names: [(name: String, feature: PeerFeatures)] = [
        ("prevote", .preVote), ("checkquorum", .checkQuorum), ("readindex", .readIndex),
        ("transfer", .leaderTransfer), ("batch", .batchedProposals), ("snapshots", .snapshots),
        ("newcomers", .learners), ("ordered", .orderedProposals), ("steps", .expirySteps),
        ("v3", .v3), ("bytenames", .byteNames), ("sharedlog", .sharedLog),
        ("exact", .exactRules),
    ]

    init(in headers: HTTPHeaders) { self.init(header: headers.first(name: Self.headerName)) }

    /// Reads the header's value. nil, for a missing header, gives no features.
    package init(header: String?) {
        self = []
        guard let header else { return }
        for part in header.split(separator: ",") {
            let name = part.drop { $0 == " " }.prefix { $0 != " " }
            for (known, feature) in Self.names where known == name { insert(feature) }
        }
    }

    package var header: String {
        Self.names.filter { contains($0.feature) }.map(\.name).joined(separator: ",")
    }
}
