package import Cluster
package import V2Store
package import RaftModel
internal import V3Store

/// An immutable copy of the state at one index. Any thread can write a snapshot from it while the
/// member continues.
package struct StateImage: Sendable {
    package var store: StoreImage
    package var v3: V3View
    /// The term of the last applied entry.
    package var term: UInt64
    package var index: UInt64
    package var confState: ConfState
    /// The time of the last applied SYNC in Unix nanoseconds, or 0 if there was none.
    package var clusterTime: Int64
    package var history: ClusterHistory

    package init(
        store: StoreImage, term: UInt64, index: UInt64, confState: ConfState, clusterTime: Int64,
        v3: V3View = .off, history: ClusterHistory = .inherited
    ) {
        (self.store, self.v3, self.history) = (store, v3, history)
        (self.term, self.index) = (term, index)
        (self.confState, self.clusterTime) = (confState, clusterTime)
    }

    package var contentHash: UInt64 { store.contentHash ^ v3.contentHash }
    package var storeIndex: UInt64 { store.currentIndex }
    package var nodeCount: Int { store.nodeCount }
    package var eventCount: Int { store.eventCount }

    /// The numbers of keys, for the log.
    package var keyCounts: String {
        guard v3.isOn else { return "\(nodeCount) keys" }
        return "\(nodeCount) v2 keys and \(v3.keys.keyCount) v3 keys"
    }

    package var metadata: SnapshotMetadata {
        SnapshotMetadata(confState: confState, index: index, term: term)
    }
}
