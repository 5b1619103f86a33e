package import Cluster
internal import ProtoWire
package import RaftModel
internal import V3Model
internal import V3Store

/// The replicated facts of a lease. Times are seconds.
package struct LeaseTerms: Sendable {
    package let id: Int64
    package let ttl: Int64
    /// The time that was left at the last checkpoint, or 0 if there is none.
    package let remainingTTL: Int64

    package var secondsAfterElection: Int64 { remainingTTL > 0 ? remainingTTL : ttl }
}

/// The extent of the v3 history, and the alarms about it.
package struct V3Space: Sendable {
    package let revision: Int64
    package let compactRevision: Int64
    /// The members that have the alarm NOSPACE.
    package let fullMembers: [UInt64]
}

/// The facts that the engine needs for the start of v3, leases, compactions and the quota.
extension MemberState {
    /// Whether v3 is switched on, or its state was imported from an etcd 3.
    package var usesV3: Bool { v3.isOn }

    package var logMode: LogMode { v3.mode }

    /// The version to which an operator has told the cluster of etcds to go back.
    package var downgradeTarget: SemanticVersion? { v3.sharedLog.downgradeTarget }

    /// Whether an entry that this state has skipped shows that the cluster has v3 data. A shared
    /// log has no adoption to show it. The import has judged the entries that the start found.
    package func hasMissedEtcdData(in entry: Entry) -> Bool {
        !v3.isOn && LogCommand(entry.data) == .v3 && entry.index > logOrigin?.lastIndex ?? 0
            && clusterVersion.map(EtcdRelease.canShare) != false
    }

    /// Whether no member has started with this state, as after a restore.
    package var hasOnlyUnstartedMembers: Bool {
        !membership.members.isEmpty && membership.members.allSatisfy(\.clientURLs.isEmpty)
    }

    /// The last entry that an imported state has, which can be after `appliedIndex`; or 0.
    package var importedIndex: UInt64 { v3.skipsThrough }

    /// Whether a long v3 command holds up the entries after it.
    package var isWithinV3Command: Bool { v3.isWithinCommand }

    /// Frees a part of what compactions have dropped. Returns whether more is left.
    package func tidy() -> Bool { v3.tidy() }

    package func tidyAll() { v3.tidyAll() }

    package func lease(_ id: Int64) -> LeaseTerms? {
        v3.store.view.lease(id).map {
            LeaseTerms(id: $0.id, ttl: $0.ttl, remainingTTL: $0.remainingTTL)
        }
    }

    /// The leases at the time of this call, in the same order on all members.
    package func leaseIDs() -> AnyIterator<Int64> {
        AnyIterator(v3.store.view.leases.lazy.map(\.id).makeIterator())
    }

    package func keyCount(ofLease id: Int64) -> Int { v3.store.view.keyCount(ofLease: id) }

    /// The size of keys, history and leases, which the quota limits.
    package var v3BytesCount: Int { v3.store.quotaBytes }

    /// Whether a compaction has dropped versions that are not freed yet.
    package var hasCompactedVersions: Bool { v3.store.needsTidying }

    package var v3Space: V3Space {
        let keys = v3.store.view
        return V3Space(
            revision: keys.revision, compactRevision: keys.compactRevision,
            fullMembers: keys.alarms.filter { $0.alarm == .noSpace }.map(\.memberID))
    }

    /// About the bytes that a command can add to the v3 key space; nil if the quota ignores it.
    package func v3AddedBytes(by proposal: Proposal) -> Int? {
        proposal.isV3 && needsSpace(proposal) ? proposal.v3BytesCount : nil
    }
}

extension ClusterCommand {
    /// The field of a grant in a `V3Entry`. Other entries can be large, and are not decoded.
    private static let leaseGrantField = 8

    /// Returns the id in a grant of a lease, or nil for any other entry.
    package static func grantedLease(in entry: Entry) -> Int64? {
        guard entry.kind == .normal, LogCommand(entry.data) == .v3 else { return nil }
        return entry.data.withUnsafeBytes { bytes in
            var reader = WireReader(bytes)
            while let field = try? reader.nextField(), (try? reader.skip(field)) != nil {
                guard field.number == leaseGrantField else { continue }
                guard case .leaseGrant(let grant)? = try? V3Entry.decode(bytes).command else {
                    break
                }
                return grant.id
            }
            return nil
        }
    }
}

extension V3Command {
    /// The lease that it grants or revokes.
    var changedLease: Int64? {
        switch self {
        case .leaseGrant(let request): request.id
        case .leaseRevoke(let request): request.id
        default: nil
        }
    }
}
