package import RaftModel
package import StateMachine
package import Storage
package import StorageIO

/// Encodes a snapshot piece by piece, for a socket or a file of any name.
///
/// Takes memory for one piece. To be used by one thread at a time.
package struct SnapshotStream: ~Copyable {
    private let container: SnapshotEncoder
    /// nil at the end.
    private var state: StateEncoder?
    private let pieceBytes: Int
    private var isStarted = false

    package init(_ image: StateImage, _ header: SnapshotHeader, pieceBytes: Int) {
        precondition(pieceBytes > 0)
        container = SnapshotEncoder(header)
        state = StateEncoder(image)
        self.pieceBytes = pieceBytes
    }

    /// Returns the next piece, or nil at the end. All but the last have at least `pieceBytes`.
    ///
    /// Throws if the snapshot cannot be encoded. The pieces so far are no whole snapshot then.
    package mutating func next() throws(StorageError) -> [UInt8]? {
        guard state != nil else { return nil }
        let container = container
        var piece: [UInt8] = []
        if !isStarted {
            isStarted = true
            container.start { piece += $0 }
        }
        // The compressor may return nothing for a piece of the state.
        while piece.count < pieceBytes, container.failure == nil {
            let hasMore = state?.next { part in container.append(part) { piece += $0 } } ?? false
            guard hasMore else {
                state = nil
                container.finish { piece += $0 }
                break
            }
        }
        if let failure = container.failure { throw failure }
        return piece
    }
}

extension SnapshotHeader {
    /// - Parameter createdAt: the wall clock in Unix nanoseconds.
    package init(_ image: StateImage, member: MemberID, cluster: ClusterID, createdAt: Int64) {
        self.init(
            member: member, cluster: cluster, term: image.term, index: image.index,
            confState: image.confState, storeIndex: image.storeIndex,
            contentHash: image.contentHash, nodeCount: UInt64(image.nodeCount),
            eventCount: UInt64(image.eventCount), clusterTime: image.clusterTime,
            createdAt: createdAt)
        hasV3 = image.v3.isOn
    }
}
