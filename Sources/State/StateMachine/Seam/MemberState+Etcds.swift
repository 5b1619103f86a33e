internal import Cluster
package import V3Model
internal import V3Store

/// The facts that a member needs to compare itself with etcds 3, and to serve them.
extension MemberState {
    package var etcdFacts: EtcdFacts {
        EtcdFacts(
            revision: v3.store.revision, authRevision: v3.users.revision, alarms: v3.alarmKinds,
            members: membership.listed)
    }

    /// - Parameter earlier: the last sample of the same etcd.
    package func judge(_ sample: EtcdSample, after earlier: EtcdSample?) -> SampleFinding {
        // No entry may have been applied since the start.
        recordFacts()
        return ledger.judge(sample, after: earlier)
    }

    func recordFacts() {
        // An imported state is ahead of the applied index.
        guard logMode.release != nil, appliedIndex >= v3.skipsThrough else { return }
        ledger.record(appliedIndex, revision: v3.store.revision) { etcdFacts }
    }

    /// Returns the part of the state that a repair from an etcd keeps.
    package func imageWithoutV3Keys() -> StateImage {
        var image = image()
        image.v3 = V3View(
            keys: RevisionView(), users: UserTable(), skipsThrough: v3.skipsThrough,
            sharedLog: v3.sharedLog)
        return image
    }

    package var hasV3Keys: Bool { v3.view.keys.keyCount > 0 }

    package var hashedKeys: HashedKeys { HashedKeys(keys: v3.view.keys) }

    /// Returns the keys before the last compaction, once. etcds compare their hashes of that time.
    package func takeKeysBeforeCompaction() -> HashedKeys? { v3.compacted.take() }

    package func keys(ofLease id: Int64) -> [[UInt8]] { v3.store.view.keys(ofLease: id) }

    /// A user with the role root. etcd gives a simple token only to one that has a password.
    package var administrator: Caller {
        let names = v3.users.users.filter {
            $0.roles.contains("root") && $0.options?.noPassword != true
        }.map { String(decoding: $0.name, as: UTF8.self) }
        return Caller(
            username: names.contains("root") ? "root" : names.first ?? "root",
            authRevision: v3.users.revision)
    }
}
