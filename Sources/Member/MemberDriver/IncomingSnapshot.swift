import MemberEngine
import Platform
package import RaftModel
import StateMachine
import StateRecovery
package import Storage
package import StorageIO

/// A leader's snapshot while it arrives. It goes to a file. Once the file is complete, its state
/// waits for the leader's message. Called on threads that can block, one call at a time.
package final class IncomingSnapshot<Disk: FileStorage>: @unchecked Sendable {
    package let name: SnapshotName
    /// Identifies the sender's file.
    package let identity: String
    package let metadata: SnapshotMetadata
    /// Weak, because it can hold this object.
    private weak var owner: IncomingSnapshots<Disk>?
    private let receiver: SnapshotReceiver<Disk>

    init(
        _ owner: IncomingSnapshots<Disk>, _ metadata: SnapshotMetadata, identity: String
    ) throws(SnapshotError) {
        (self.owner, self.metadata, self.identity) = (owner, metadata, identity)
        name = SnapshotName(term: metadata.term, index: metadata.index, format: .kvd)
        receiver = try owner.directory.receive(name, identity: identity)
        try receiver.restart()
    }

    /// Recovers a file that an earlier run received in part. Returns nil, and removes the file, if
    /// it is unusable.
    init?(
        _ owner: IncomingSnapshots<Disk>, _ cluster: ClusterID, recovering partial: PartialSnapshot
    ) throws(SnapshotError) {
        let receiver = try owner.directory.receive(partial.name, identity: partial.identity)
        guard let header = try receiver.keepIntact(), header.name == partial.name,
            header.cluster == cluster
        else {
            receiver.abandon()
            return nil
        }
        (self.owner, self.receiver) = (owner, receiver)
        (name, identity, metadata) = (partial.name, partial.identity, header.metadata)
    }

    package var receivedBytes: Int { receiver.receivedBytes }

    package func append(_ bytes: UnsafeRawBufferPointer) throws { try receiver.append(bytes) }

    /// Verifies the file and makes it durable. Reads its state if the memory has room for that.
    package func finish() throws {
        var image: StateImage?
        let file = try receiver.finish(expecting: metadata) { reader in
            guard Self.memoryBytesMax(of: reader) <= owner?.roomBytes ?? .max else { return }
            image = try StateImage.read(reader, sharing: owner?.sharedKeys)
        }
        // The file does not tell the length of the paths that expire.
        do { try image?.scheduleExpiry(within: owner?.ceiling ?? .unlimited) } catch { image = nil }
        let state = image.map {
            ReceivedSnapshot(metadata: metadata, image: $0, stateBytes: Int(file.stateBytes))
        }
        owner?.arrived(ArrivedSnapshot(metadata: metadata, state: state), as: name)
    }

    /// The header counts no v3 keys. The smallest take 14 times as much memory as in the file.
    private static func memoryBytesMax(of reader: SnapshotReader<Disk>) -> Int {
        let header = reader.header
        let itemCount = Double(header.nodeCount) + Double(header.eventCount)
        // The decoder gathers a part before it copies it, and an event can have two large values.
        let partBytes = Double(min(reader.stateBytes, 20 << 20))
        let bytes =
            Double(reader.stateBytes) * (header.hasV3 ? 14 : 1.25) + itemCount * 256 + partBytes
        return Int(exactly: bytes.rounded()) ?? .max
    }

    /// The connection was lost. Another one can bring the rest.
    package func suspend() { owner?.suspend(self) }

    package func abandon() {
        removeFile()
        owner?.settled(name)
    }

    func removeFile() { receiver.abandon() }
}

/// A verified and durable file that waits for the leader's message.
struct ArrivedSnapshot {
    let metadata: SnapshotMetadata
    /// nil if it does not fit beside this member's keys.
    let state: ReceivedSnapshot?
}
