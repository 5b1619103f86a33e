import Logging
import MemberEngine
import RaftModel
import Storage
import StorageIO

/// What a member knows about the space on its volume: see `VolumeSweep`.
struct VolumeWatch {
    var pressure = SpacePressure.none
    var isSweeping = false
    /// The last entry at the last sweep, and the monotonic time at which an idle member sweeps.
    var sweptIndex: UInt64 = 0
    var idleSweepAt: Int64 = 0
    /// The last snapshot did not fit.
    var hasSnapshotFailed = false
    /// A sweep has removed files since the last snapshot began.
    var hasFreedSpace = false
    var hasWarned = false
}

extension MemberDriver {
    /// Sweeps at each tick while the member writes, and once a second for other programs' files.
    func sweepVolumeIfDue() {
        let isWriting = engine.lastLogIndex != volume.sweptIndex || files.incoming.isArriving
        if isWriting || io.clocks.monotonic >= volume.idleSweepAt { sweepVolume() }
    }

    func sweepVolume() {
        // Until the log names a leader's snapshot, a start needs the one before it.
        guard !volume.isSweeping, restoringSequence == nil else { return }
        (volume.isSweeping, volume.sweptIndex) = (true, engine.lastLogIndex)
        volume.idleSweepAt = io.clocks.monotonic + 1_000_000_000
        let isFull = engine.isDiskFull || volume.hasSnapshotFailed
        // etcd needs its own files if it gets the data dir back.
        let isEtcds = takeover != nil && engine.leader == .none && !isFull
        let index = engine.snapshotIndex
        let sweep = VolumeSweep(
            files: files, demand: engine.spaceDemand, safeIndex: isEtcds ? 0 : index,
            appliedIndex: engine.needsStateTransfer ? 0 : engine.appliedIndex, isFull: isFull
        )
        io.run(.upkeep) {
            sweep.run()
        } then: { [weak self] outcome in
            self?.swept(outcome, snapshotIndex: index)
        }
    }

    private func swept(_ outcome: VolumeSweep<IO.Disk>.Outcome, snapshotIndex: UInt64) {
        volume.isSweeping = false
        for path in outcome.removedPaths { log.notice("removed \(path), because space is short") }
        // A snapshot that was saved meanwhile may have purged the same file.
        if let error = outcome.error, !error.isMissing {
            log.warning("space is short, and old files could not be removed: \(error)")
        }
        if outcome.pressure != volume.pressure {
            volume.pressure = outcome.pressure
            io.setSpacePressure(outcome.pressure)
        }
        if let index = outcome.oldestIndex {
            let stateBytes = engine.spaceDemand.stateBytes
            let bytes = LogHolds.allowance(stateBytes: stateBytes, freeBytes: outcome.roomBytes)
            holds.allowRelease(through: index, allowance: bytes)
        }
        releaseLog()
        if !outcome.removedPaths.isEmpty { volume.hasFreedSpace = true }
        // The room is about to grow if a log is being released.
        guard outcome.removedPaths.isEmpty, snapshotIndex == engine.snapshotIndex else { return }
        if outcome.roomBytes ?? 0 < 0 { warnOfSmallVolume() } else { repeatFailedSnapshot() }
        guard !files.keepsAllSnapshots else { return }
        engine.spaceMeasured(roomBytes: outcome.roomBytes, snapshotBytes: outcome.snapshotBytes)
    }

    /// The log would take the freed space during the usual pause after a failure.
    private func repeatFailedSnapshot() {
        guard volume.hasSnapshotFailed, volume.hasFreedSpace else { return }
        replaceSnapshot()
    }

    private func warnOfSmallVolume() {
        guard !exchange(&volume.hasWarned, with: true) else { return }
        let demand = engine.spaceDemand
        let mebibytes = (3 * demand.stateBytes + demand.logBytesMax) >> 20
        log.warning(
            """
            the next snapshot may not fit into \(files.directory.snapPath), and then the log \
            fills the volume. This state needs \(mebibytes) MiB: enlarge the volume, or delete \
            keys and compact
            """)
    }
}
