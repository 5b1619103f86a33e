import Logging
import MemberEngine
package import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// Loads a leader's snapshot that does not fit beside this member's keys.
///
///     the file is durable ─▶ the engine drops its keys ─▶ their memory is free ─▶ load ─▶ Raft
///
/// The data dir keeps the old state until Raft has the snapshot, so a crash loses nothing. The
/// member votes meanwhile, and its reads wait. If the load fails, it asks for another snapshot.
extension MemberDriver {
    private static var pause: Duration { .milliseconds(50) }
    /// A client that reads nothing keeps its version of the keys for a minute.
    private static var pausesMax: Int { 1400 }

    /// Takes a measurement of this member's memory, or nil if it has no limit.
    package func memoryMeasured(_ use: MemoryUse?) {
        engine.memoryMeasured(use)
        files.incoming.setRoom(bytes: engine.roomForSnapshot)
    }

    typealias SnapshotLoad = @Sendable () throws -> ReceivedSnapshot

    /// - Parameter metadata: of a verified file.
    func reload(_ metadata: SnapshotMetadata, of message: Message) {
        let snapshots = files.snapshots
        let name = SnapshotName(term: metadata.term, index: metadata.index, format: .kvd)
        reload(metadata, of: message) {
            let loaded = try snapshots.load(name)
            return ReceivedSnapshot(
                metadata: metadata, image: loaded.image, stateBytes: loaded.stateBytes)
        }
    }

    func reload(_ metadata: SnapshotMetadata, of message: Message, by job: @escaping SnapshotLoad) {
        advance()
        defer { needsTurn() }
        // The leader sends another one when it hears how far this member's log goes.
        guard !engine.isTakingSnapshot else { return }
        guard engine.needsSnapshot(of: message) else { return engine.declineSnapshot(of: message) }
        log.notice(
            """
            the leader's snapshot at index \(metadata.index) does not fit beside this member's \
            keys: they are freed first, and reads wait until it is loaded
            """)
        let usedMax = engine.memory.use.map {
            max($0.bytes(percent: 25), $0.usedBytes - engine.state.keyBytes / 4 * 3)
        }
        let old = HandedOver(engine.dropKeys(for: message))
        files.incoming.setRoom(bytes: 0)
        // This member's own snapshot keeps the keys, too. The job waits for it.
        files.urgency.hurry()
        io.run(.takeSnapshot) {
            old.free()
            Heap.trim()
        } then: { [weak self] in
            self?.load(job, of: message, usedMax: usedMax ?? .max, pausesLeft: Self.pausesMax)
        }
    }

    private func load(
        _ job: @escaping SnapshotLoad, of message: Message, usedMax: Int, pausesLeft: Int
    ) {
        guard engine.memory.use?.usedBytes ?? 0 <= usedMax || pausesLeft == 0 else {
            return io.wait(Self.pause) { [weak self] in
                self?.load(job, of: message, usedMax: usedMax, pausesLeft: pausesLeft - 1)
            }
        }
        importSnapshot(of: message, by: job)
    }
}
