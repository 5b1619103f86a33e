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
        var use = use
        // The measurement may have waited for a turn that took memory.
        if let old = use?.residentBytes, let now = files.residentBytes(), now > old {
            use?.usedBytes += now - old
            use?.residentBytes = now
        }
        if engine.awaitsMeasurement {
            advance()
            needsTurn()
        }
        if !engine.state.lacksKeys { usedMaxAfterDrop = usedBytesWithoutKeys }
        engine.memoryMeasured(use)
        files.incoming.setRoom(bytes: engine.roomForSnapshot, below: ceiling())
    }

    /// Throws `OversizedSnapshot` at the ceiling.
    typealias SnapshotLoad = @Sendable (MemoryCeiling) throws -> ReceivedSnapshot

    /// - Parameter metadata: of a verified file.
    func reload(_ metadata: SnapshotMetadata, of message: Message) {
        let (files, isOnlyLeaders) = (files, isOnlyLeaders(metadata))
        reload(metadata, of: message) { memory in
            try files.load(metadata, isOnlyLeaders: isOnlyLeaders, within: memory)
        }
    }

    /// An earlier snapshot may have the name of this member's own.
    func isOnlyLeaders(_ metadata: SnapshotMetadata) -> Bool {
        metadata.index > engine.appliedIndex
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
        // Keys that the engine has dropped by itself are freed only after a while.
        let bytes = engine.state.lacksKeys ? usedMaxAfterDrop : usedBytesWithoutKeys
        let usedMax = bytes.map { $0 + (message.snapshot?.data.count ?? 0) }
        usedMaxAfterDrop = nil
        let old = HandedOver(engine.dropKeys(for: message))
        files.incoming.setRoom(bytes: 0, below: ceiling())
        // This member's own snapshot keeps the keys, too. The job waits for it.
        files.urgency.hurry()
        io.run(.takeSnapshot) {
            old.free()
            Heap.trim()
        } then: { [weak self] in
            self?.load(job, of: message, usedMax: usedMax ?? .max, pausesLeft: Self.pausesMax)
        }
    }

    /// The use that shows that no reader holds the keys any more. Buffers can grow meanwhile and
    /// stay, so this is nil if the keys are too small to show beside them.
    private var usedBytesWithoutKeys: Int? {
        guard let use = engine.memory.use else { return nil }
        let bufferBytes = max(use.bytes(percent: 5), 2 * engine.catchUpBufferBytes)
        let freedBytes = engine.state.keyBytes / 4 * 3 - bufferBytes
        return freedBytes > 0 ? max(use.bytes(percent: 25), use.usedBytes - freedBytes) : nil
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

    /// Loads a snapshot in etcd's form. Its size in memory is unknown, so this member keeps its
    /// keys unless the last attempt has failed.
    func loadBesideKeys(_ snapshot: Snapshot, of message: Message, by job: @escaping SnapshotLoad) {
        guard engine.memory.oversizedSnapshotCount == 0 else {
            return reload(snapshot.metadata, of: message, by: job)
        }
        importSnapshot(of: message, by: job)
    }

    /// The JSON in a message and the sort for saving are freed after the load, so they may use the
    /// rest of the limit.
    func ceiling(jsonBytes: Int = 0) -> MemoryCeiling {
        guard let use = engine.memory.use else { return .unlimited }
        let bytesMax = min(
            use.bytes(percent: Self.loadPercent), use.limitBytes - engine.catchUpBufferBytes * 3 / 2
        )
        let rest = use.limitBytes - MemoryCeiling.marginBytes(of: use.limitBytes) - bytesMax
        return MemoryCeiling(
            bytesMax: bytesMax + min(max(0, rest), jsonBytes), briefBytes: max(0, rest - jsonBytes),
            residentBytes: files.residentBytes)
    }

    /// An etcd sends no snapshot to a member that accepts its entries. Without keys, they would
    /// pile up in memory for good. A restart loads the keys from the data dir.
    func checkThatKeysCanReturn() {
        guard engine.state.lacksKeys, !engine.isDamaged, abilities[engine.leader]?.isKvd == false
        else { return lastIndexBeforeEtcd = engine.lastLogIndex }
        if engine.lastLogIndex > lastIndexBeforeEtcd, !engine.isTakingSnapshot {
            giveUp(for: .keysNotRestoredByEtcd)
        }
    }

    // MARK: A snapshot that does not fit

    /// Each attempt costs the leader a whole transfer, so the pause doubles up to 320 election
    /// timeouts. `snapshotSender` stays set, which keeps Raft from asking for another one.
    func pauseSnapshots(after failure: OversizedSnapshot, limitBytes: Int, number: Int) {
        engine.snapshotDidNotFit()
        files.incoming.setIsPaused(true)
        let count = 5 << min(engine.memory.oversizedSnapshotCount - 1, 6)
        log.error("\(failure.text(limitBytes: limitBytes))")
        resumeSnapshots(after: count, limitBytes: limitBytes, number: number)
    }

    private func resumeSnapshots(after count: Int, limitBytes: Int, number: Int) {
        guard count == 0 || engine.memory.use?.limitBytes != limitBytes else {
            return io.wait(engine.configuration.electionTimeout) { [weak self] in
                self?.resumeSnapshots(after: count - 1, limitBytes: limitBytes, number: number)
            }
        }
        files.incoming.setIsPaused(false)
        endImport(number)
        needsTurn()
    }
}

/// A leader's snapshot whose load has reached the memory limit.
struct OversizedSnapshot: Error {
    private let estimate: MemoryEstimate?

    /// Returns the memory of the load to the system, and then makes the estimate.
    init(estimating estimate: () throws -> MemoryEstimate) {
        Heap.trim()
        self.estimate = try? estimate()
    }

    func text(limitBytes: Int) -> String {
        let need = estimate.map { " \(MemoryNeed($0, limitBytes: limitBytes))." } ?? ""
        return """
            the leader's snapshot does not fit into the memory limit of \(limitBytes >> 20) MB: \
            this member lacks its keys, and tries again later.\(need) Raise its limit, or delete \
            keys and compact
            """
    }
}
