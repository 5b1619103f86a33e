package import RaftModel
package import TextFormats

/// A member's answer to `GET /version` on its peer port.
package struct MemberVersions: Equatable, Sendable {
    package var server: SemanticVersion
    /// nil if the cluster has not decided yet or the text is no version.
    package var cluster: SemanticVersion?

    package init(server: SemanticVersion, cluster: SemanticVersion?) {
        (self.server, self.cluster) = (server, cluster)
    }

    /// Versions of a member that answers 404: it runs etcd 2.0.
    package static let endpointMissing = MemberVersions(server: .unstated, cluster: .unstated)

    /// Reads `{"etcdserver":"2.3.8","etcdcluster":"2.3.0"}`.
    package init(json: [UInt8]) throws(JSONError) {
        let object = try JSONValue(parsing: json)
        let text = try object.string("etcdserver")
        guard let server = SemanticVersion(text) else {
            throw JSONError(.wrongType(expected: "a version", field: "etcdserver"), at: 0)
        }
        self.server = server
        cluster = SemanticVersion(try object.string("etcdcluster"))
    }

    /// Returns the body of `GET /version` on both ports, without a final newline.
    package static func json(server: SemanticVersion, cluster: SemanticVersion?) -> [UInt8] {
        let clusterText = cluster?.description ?? "not_decided"
        return Array("{\"etcdserver\":\"\(server)\",\"etcdcluster\":\"\(clusterText)\"}".utf8)
    }
}

/// Decides `/0/version` on the leader, from the members' versions.
///
/// Runs every 4 s, and immediately after a leader's first entry. Source:
/// `reference/peer-protocol.md` §6.
package enum ClusterVersion {
    package enum Decision: Equatable, Sendable {
        case keep
        /// The cluster has no version yet. Log `logLine`, then PUT this one.
        case setInitial(SemanticVersion)
        /// All members run a newer version. Log `logLine`, then PUT it.
        case raise(from: SemanticVersion, to: SemanticVersion)

        /// The version to PUT, or nil. Its patch number is always 0.
        package var version: SemanticVersion? {
            switch self {
            case .keep: nil
            case .setInitial(let version): version
            case .raise(_, let version): version
            }
        }

        /// etcd's log line before the PUT (package etcdserver, level I).
        package var logLine: String? {
            switch self {
            case .keep: nil
            case .setInitial(let version):
                "setting up the initial cluster version to \(version.majorMinor)"
            case .raise(let old, let new):
                "updating the cluster version from \(old.majorMinor) to \(new.majorMinor)"
            }
        }
    }

    /// - Parameters:
    ///   - current: the applied value of `/0/version`, or nil.
    ///   - members: the versions of every member, including this one, or nil if it did not answer.
    package static func decide(
        current: SemanticVersion?, members: [MemberID: MemberVersions?]
    ) -> Decision {
        let decided = lowest(members)
        guard let current else {
            return .setInitial((decided ?? .minimumCluster).withoutPatch)
        }
        guard let decided, decided > current.withoutPatch else { return .keep }
        return .raise(from: current, to: decided)
    }

    /// Returns the lowest server version, or nil if any member did not answer.
    private static func lowest(_ members: [MemberID: MemberVersions?]) -> SemanticVersion? {
        var lowest: SemanticVersion?
        for versions in members.values {
            guard let versions else { return nil }
            let server = versions.server.withoutPatch
            lowest = min(lowest ?? server, server)
        }
        return lowest
    }

    /// Returns etcd's warning if a member is newer than this leader, or nil.
    package static func outdatedLeaderWarning(
        local: SemanticVersion, members: [MemberID: MemberVersions?]
    ) -> String? {
        let newest = members.values.compactMap { $0?.server }.max()
        guard let newest, newest.withoutPatch > local.withoutPatch else { return nil }
        return "the local etcd version \(local) is not up-to-date: a member runs \(newest). "
            + "Upgrade this member"
    }

    /// Whether etcd 3 set this version. kvd continues such a log, and lowers the version.
    package static func isOfEtcd3(_ version: SemanticVersion) -> Bool { version.major == 3 }

    /// The advice for a member that meets a running etcd 3 with which it cannot share the log.
    package static let etcd3Refusal =
        "kvd shares a cluster with etcd \(EtcdRelease.supportedText) only, and not after "
        + "`kvctl cluster adopt`: upgrade etcd first, or stop all members of etcd, and then start "
        + "kvd on each of their data dirs"

    /// Checks a cluster version from the log or a snapshot. Returns nil if this member supports it.
    /// Otherwise the data is newer than the program, and the member must stop with the returned
    /// text.
    package static func downgradeFault(
        local: SemanticVersion, cluster: SemanticVersion
    ) -> String? {
        guard local.withoutPatch < cluster.withoutPatch else { return nil }
        return "cluster cannot be downgraded (current version: \(local) is lower than determined "
            + "cluster version: \(cluster.majorMinor))."
    }

    /// Whether this member's version is compatible with a running cluster.
    ///
    /// At least one member must answer, and no answer may be out of range.
    /// Source: `reference/peer-protocol.md` §7, step 4.
    package static func canJoin(_ others: [MemberVersions?]) -> Bool {
        // kvds keep etcd 3's version until they have adopted its log.
        let decided = others.compactMap { versions in
            versions?.cluster.map { versions?.server == .served && isOfEtcd3($0) ? .served : $0 }
        }
        let range = SemanticVersion.minimumCluster...SemanticVersion.served.withoutPatch
        return !decided.isEmpty && decided.allSatisfy { range.contains($0.withoutPatch) }
    }
}

/// A feature that is enabled once every member supports it.
package enum Capability: Sendable {
    case auth

    /// The first cluster version that supports it.
    package var since: SemanticVersion {
        switch self {
        case .auth: SemanticVersion(2, 1)
        }
    }

    /// Whether the feature is enabled. None is while the cluster version is undecided.
    package func isEnabled(clusterVersion: SemanticVersion?) -> Bool {
        guard let clusterVersion else { return false }
        return clusterVersion >= since
    }
}
