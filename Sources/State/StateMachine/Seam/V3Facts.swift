package import Cluster
internal import ProtoWire
package import RaftModel
internal import V2Store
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
    package var hasOnlyUnstartedMembers: Bool { membership.hasOnlyUnstarted }

    /// The last entry that an imported state has, which can be after `appliedIndex`; or 0.
    package var importedIndex: UInt64 { v3.skipsThrough }

    /// Whether a long v3 command holds up the entries after it.
    package var isWithinV3Command: Bool { v3.isWithinCommand }

    /// Frees a part of what compactions have dropped. Returns whether more is left.
    package func tidy() -> Bool { v3.tidy() }

    package func tidyAll() { v3.tidyAll() }

    /// Whether an alarm makes each revocation fail. Beside an etcd, that depends on its release.
    package var refusesRevocations: Bool { logMode.isOwn && v3.store.hasAlarm(.corrupt) }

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
    /// The fields of a grant and a revocation in a `V3Entry`. Other entries can be large, and are
    /// not decoded.
    private static let leaseFields = 8...9

    /// Returns the leases that `entries` revoke and then grant again. Any other grant of a lease
    /// that exists fails.
    package static func leasesGrantedAgain(in entries: [Entry]) -> Set<Int64> {
        var (revoked, granted) = (Set<Int64>(), Set<Int64>())
        for entry in entries {
            switch leaseCommand(in: entry) {
            case .leaseRevoke(let request)?: revoked.insert(request.id)
            case .leaseGrant(let request)? where revoked.contains(request.id):
                granted.insert(request.id)
            default: break
            }
        }
        return granted
    }

    private static func leaseCommand(in entry: Entry) -> V3Command? {
        guard entry.kind == .normal, LogCommand(entry.data) == .v3 else { return nil }
        return entry.data.withUnsafeBytes { bytes in
            var reader = WireReader(bytes)
            while let field = try? reader.nextField(), (try? reader.skip(field)) != nil {
                if leaseFields.contains(field.number) { return try? V3Entry.decode(bytes).command }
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

extension StateImage {
    /// See `MemberState.hasOnlyUnstartedMembers`.
    package var hasOnlyUnstartedMembers: Bool {
        ClusterFacts(store.tree).membership.hasOnlyUnstarted
    }
}

extension Membership {
    fileprivate var hasOnlyUnstarted: Bool {
        !members.isEmpty && members.allSatisfy(\.clientURLs.isEmpty)
    }
}
