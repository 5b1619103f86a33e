import ClientPort
import Monitoring
import MemberEngine
import Logging
import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// `GET /v2/admin/backup`: a snapshot of the current state, written to a socket instead of a file.
final class LiveBackups: BackupProvider {
    private let engine: Engine

    init(_ engine: Engine) { self.engine = engine }

    /// Quick, because it keeps a version of the state and copies nothing.
    func makeBackup() -> (any BackupStream)? {
        guard engine.appliedIndex > 0, engine.isReadable else { return nil }
        let image = engine.state.image()
        let header = SnapshotHeader(
            image, member: engine.memberID, cluster: engine.clusterID,
            createdAt: WallClock.unixNanoseconds)
        return LiveBackup(image, header, hasLeader: engine.leadership.leader != .none)
    }
}

/// A backup under way. One thread at a time calls its `next`.
private final class LiveBackup: BackupStream, @unchecked Sendable {
    let facts: BackupFacts
    private var stream: SnapshotStream

    init(_ image: StateImage, _ header: SnapshotHeader, hasLeader: Bool) {
        var facts = BackupFacts(
            term: image.term, index: image.index, storeIndex: image.storeIndex,
            contentHash: image.contentHash)
        facts.hasLeader = hasLeader
        self.facts = facts
        stream = SnapshotStream(image, header, pieceBytes: 128 << 10)
    }

    func next() throws -> [UInt8]? {
        do throws(StorageError) { return try stream.next() } catch {
            Logger(label: "etcdserver").error("a backup was aborted: \(error)")
            throw error
        }
    }
}
