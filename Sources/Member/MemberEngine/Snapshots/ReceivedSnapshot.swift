package import RaftModel
package import StateMachine

/// A leader's snapshot: a durable file, and the state that was read from it.
package struct ReceivedSnapshot: Sendable {
    /// As in the leader's message.
    package var metadata: SnapshotMetadata
    package var image: StateImage
    /// Uncompressed.
    package var stateBytes: Int

    package init(metadata: SnapshotMetadata, image: StateImage, stateBytes: Int) {
        (self.metadata, self.image, self.stateBytes) = (metadata, image, stateBytes)
    }
}
