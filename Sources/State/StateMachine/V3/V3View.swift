package import V3Store

/// An immutable version of the v3 state. Any thread can read it.
///
/// It is a class, so that a `ReadView` costs a request of the v2 API only one more reference.
package final class V3View: Sendable {
    package let keys: RevisionView
    package let users: UserTable
    /// Whether the log has switched v3 on. Until then the state is empty.
    package let isOn: Bool
    /// The v3 entries up to this index are in the state already, because it came from etcd's
    /// database. 0 from the `EtcdAdoption` on.
    package let skipsThrough: UInt64
    package let sharedLog: SharedLog

    package static let off = V3View(keys: RevisionView(), users: UserTable(), isOn: false)

    package init(
        keys: RevisionView, users: UserTable, isOn: Bool = true, skipsThrough: UInt64 = 0,
        sharedLog: SharedLog = SharedLog()
    ) {
        self.sharedLog = sharedLog
        (self.keys, self.users, self.isOn, self.skipsThrough) = (keys, users, isOn, skipsThrough)
    }

    /// Whether the state came from etcd, and the log has not confirmed yet that the cluster
    /// continues it.
    package var awaitsAdoption: Bool { skipsThrough > 0 }

    /// Whether the state equals that of a new cluster.
    package var isEmpty: Bool {
        keys.revision == 1 && keys.compactRevision < 0 && keys.leaseCount == 0
            && keys.alarms.isEmpty && users.revision == 1
    }

    /// Zero while v3 is off, so that kvds before 0.3 compute the same hash of the whole state.
    package var contentHash: UInt64 {
        guard isOn else { return 0 }
        return (keys.contentHash &* 0x9e37_79b9_7f4a_7c15 &+ users.contentHash) | 1
    }
}
