package import Cluster
package import RaftModel

/// A SYNC that is a step of a large expiry has two times. etcd and kvds before 0.3 read only the
/// first, so all members remove the same keys:
///
///     time        keys expire up to this time
///     prevIndex   the cluster's time, which is later; 0 if the SYNC is no step
extension RequestView {
    /// The cluster's time when the leader proposed this SYNC.
    package var leaderTime: Int64 {
        // A `HashReport` has a path, and uses `previousIndex` itself.
        previousIndex == 0 || !path.isEmpty ? time : Int64(bitPattern: previousIndex)
    }

    /// The history that this SYNC names, in its value. etcd and kvds up to 0.4.0 ignore it.
    package var namedHistory: ClusterHistory? {
        guard method == .sync, path.isEmpty, !value.isEmpty else { return nil }
        return ClusterHistory(text: String(decoding: value, as: UTF8.self))
    }

    /// Turns a complete SYNC into a step that removes the keys up to `end` only.
    mutating func limitExpiry(to end: Int64) {
        let stamp = WallStamp(self)
        (previousIndex, time) = (UInt64(bitPattern: time), end)
        stamp?.write(into: &self)
    }
}
