import Cluster
import Platform
import RaftModel
import StateMachine
import Storage
import StorageIO

/// A log can be whole, and still not belong to the other files, above all in `--wal-dir`.
extension StartingPoint {
    /// The old log lacks a restored snapshot's entry if the backup is later, or another cluster's.
    func checkSkipsNoRestore(
        _ directory: DataDirectory<IO>, within memory: MemoryCeiling
    ) throws(RecoveryError) {
        // A whole restore replaces an earlier one.
        let isRestore = state.hasOnlyUnstartedMembers && verified.log.lastIndex == snapshot.index
        guard verified.log.lastIndex > 0, !isRestore else { return }
        let snapshots = SnapshotDirectory(directory.snapPath, storage: directory.storage)
        for name in passedOver where mayBeRestored(name, in: snapshots) {
            var skipped: StateImage?
            do throws(RecoveryError) {
                skipped = try snapshots.loadIfIntact(name, within: memory)?.image
            } catch {
                // A copy's own later snapshot need not fit beside its state.
                let isNew = directory.hasNeverStarted && name.format == .kvd
                if isNew || error.mayPass { throw error }
            }
            guard let skipped, skipped.hasOnlyUnstartedMembers,
                name.format == .etcd || skipped.history.isRestored(as: name)
            else { continue }
            throw RecoveryError(restored: snapshots.path(of: name), besideOldLogOf: directory)
        }
    }

    /// Spares a start the load of a leader's snapshot. etcd's tool restores in term 1.
    private func mayBeRestored(_ name: SnapshotName, in snapshots: SnapshotDirectory<IO>) -> Bool {
        guard name.format == .kvd else { return name.term == 1 }
        guard let header = try? snapshots.open(name).header else { return true }
        let own = verified.log.metadata
        return header.member == own.memberID || header.cluster != own.clusterID
    }

    /// With another member's log, neither that member's vote record, mark and notes nor this one's
    /// would hold. etcd does not know these files, so they can be left from before its log.
    func checkLogIsOwn(_ directory: DataDirectory<IO>) throws(RecoveryError) {
        let (own, storage) = (verified.log.metadata.memberID, directory.storage)
        guard directory.hasLogElsewhere, verified.log.report.writer == .kvd,
            verified.log.lastIndex > snapshot.index,
            let other = try? CommitMark.look(at: directory.markPath, storage: storage)?.member,
            other != own,
            (try? VoteRecord.look(at: directory.votePath, storage: storage))?.member == other
        else { return }
        throw RecoveryError(
            "etcdserver",
            """
            \(directory.memberPath) belongs to member \(other), but the log in \
            \(directory.walPath) to member \(own). Check --data-dir and --wal-dir. If both are \
            right, remove \(directory.markPath)
            """)
    }
}

extension DataDirectory {
    /// Each start of kvd makes a vote record.
    var hasNeverStarted: Bool { storage.lacks(votePath) }
}
