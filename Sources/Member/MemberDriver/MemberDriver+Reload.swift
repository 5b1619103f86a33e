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
///
/// A snapshot may not fit at all, if the leader has a higher limit or is an etcd. Its load ends
/// before the limit, and the member takes the next one only after a pause.
extension MemberDriver {
    private static var pause: Duration { .milliseconds(50) }
    /// A client that reads nothing keeps its version of the keys for a minute.
    private static var pausesMax: Int { 1400 }
    /// A load ends when this share of the limit is resident.
    private static var loadPercent: Int { 90 }

    /// Takes a measurement of this member's memory, or nil if it has no limit.
    package func memoryMeasured(_ use: MemoryUse?) {
        engine.memoryMeasured(use)
        files.incoming.setRoom(bytes: engine.roomForSnapshot)
    }

    /// Throws as soon as `hasRoom` returns false.
    typealias SnapshotLoad = @Sendable (_ hasRoom: () -> Bool) throws -> ReceivedSnapshot

    /// - Parameter metadata: of a verified file.
    func reload(_ metadata: SnapshotMetadata, of message: Message) {
        let name = SnapshotName(term: metadata.term, index: metadata.index, format: .kvd)
        let (path, storage) = (files.snapshots.path(of: name), files.directory.storage)
        // An earlier one may have the name of this member's own snapshot.
        let isOnlyLeaders = metadata.index > engine.appliedIndex
        reload(metadata, of: message) { hasRoom in
            let loaded: LoadedSnapshot
            do { loaded = try LoadedSnapshot.read(path, storage: storage, while: hasRoom) } catch {
                if isOnlyLeaders { try? storage.remove(path) }
                throw error
            }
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
        let (use, residentBytes) = (engine.memory.use, files.residentBytes)
        let bytesMax = use?.bytes(percent: Self.loadPercent) ?? .max
        importSnapshot(of: message) {
            var fits = true
            do {
                return try job {
                    fits = residentBytes() ?? 0 < bytesMax
                    return fits
                }
            } catch  where !fits {
                Heap.trim()
                throw OversizedSnapshot(limitBytes: use?.limitBytes ?? 0)
            }
        }
    }

    // MARK: A snapshot that does not fit

    /// Each attempt costs the leader a whole transfer, so the pause doubles up to 320 election
    /// timeouts. `snapshotSender` stays set, which keeps Raft from asking for another one.
    func pauseSnapshots(after failure: OversizedSnapshot, number: Int) {
        engine.snapshotDidNotFit()
        files.incoming.setIsPaused(true)
        let count = 5 << min(engine.memory.oversizedSnapshotCount - 1, 6)
        log.error("\(failure)")
        resumeSnapshots(after: count, failure, number: number)
    }

    private func resumeSnapshots(after count: Int, _ failure: OversizedSnapshot, number: Int) {
        guard count == 0 || engine.memory.use?.limitBytes != failure.limitBytes else {
            return io.wait(engine.configuration.electionTimeout) { [weak self] in
                self?.resumeSnapshots(after: count - 1, failure, number: number)
            }
        }
        files.incoming.setIsPaused(false)
        if number == importCount { engine.snapshotSender = .none }
        needsTurn()
    }
}

/// A leader's snapshot that does not fit even without this member's keys.
struct OversizedSnapshot: Error, CustomStringConvertible {
    let limitBytes: Int

    var description: String {
        """
        the leader's snapshot does not fit into the memory limit of \(limitBytes >> 20) MB: this \
        member serves no keys, and tries again later. Raise its limit, or delete keys and compact
        """
    }
}
