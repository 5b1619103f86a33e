import Cluster
import Logging
import RaftModel
import StateMachine
import Storage
import StorageIO

extension Recovery {
    /// Loads the `StartingPoint`, replays its log, and then opens that log for appending.
    static func load(
        _ directory: DataDirectory<IO>, _ options: Options
    ) throws(RecoveryError) -> Recovery {
        try load(from: findStartingPoint(directory, options), directory, options)
    }

    /// Sets damaged snapshots aside, and leaves the log unchanged.
    static func findStartingPoint(
        _ directory: DataDirectory<IO>, _ options: Options
    ) throws(RecoveryError) -> StartingPoint<IO> {
        let snapshots = SnapshotDirectory(directory.snapPath, storage: directory.storage)
        let names = try RecoveryError.disk { () throws(StorageError) in try snapshots.list() }
        return try StartingPoint<IO>.find(among: names, in: directory, options) {
            name, problem throws(RecoveryError) in
            // The new name is etcd's. No later start reads the file.
            options.logger.error(
                "snapshot \(name) is damaged and set aside as \(name).broken: \(problem)")
            try RecoveryError.disk { () throws(StorageError) in try snapshots.markBroken(name) }
        }
    }

    static func load(
        from point: StartingPoint<IO>, _ directory: DataDirectory<IO>, _ options: Options
    ) throws(RecoveryError) -> Recovery {
        if point.verified.log.report.writer != .kvd { point.describeEtcd(options.logger) }
        let isVoid = try RecoveryError.disk { () throws(StorageError) in
            try directory.has(.stateIsVoid)
        }
        // The engine applies nothing to a damaged state, and would miss the members in the tail.
        // A forced cluster notes the revision at which it begins.
        let (replay, isImport) = try point.replay(
            directory, options, appliesAll: isVoid || options.forcesNewCluster)
        let snapshots = SnapshotDirectory(directory.snapPath, storage: directory.storage)
        try RecoveryError.disk { () throws(StorageError) in try snapshots.removeTemporaries() }
        let (wal, log) = try RecoveryError.log { () throws(WALError) in
            try WAL.open(point.verified, in: directory, options: options.wal)
        }
        var recovery = try Recovery(point, wal, log, directory)
        (recovery.needsStateTransfer, recovery.isImport) = (isVoid, isImport)
        recovery.take(replay, options)
        return recovery
    }

    private init(
        _ point: StartingPoint<IO>, _ wal: WAL<IO>, _ log: RecoveredLog,
        _ directory: DataDirectory<IO>
    ) throws(RecoveryError) {
        (state, snapshot, passedOver) = (point.state, point.snapshot, point.passedOver)
        (snapshotStateBytes, hasOwnSnapshot) = (point.snapshotStateBytes, point.hasOwnSnapshot)
        replayed = ReplayedLog(after: point.snapshot, point.state, member: log.metadata.memberID)
        (self.wal, self.log) = (wal, log)
        claim = HistoryClaim(of: log.metadata.memberID, .settled, in: .inherited)
        let storage = directory.storage
        (vote, isRejoining, isFounding) = try RecoveryError.disk { () throws(StorageError) in
            let isJoining = try directory.has(.joining)
            if isJoining, log.lastIndex > 0 { try directory.remove(.joining) }
            let isRejoining = try directory.has(.rejoining)
            let vote = try VoteRecord.open(
                directory.votePath, storage: storage, member: log.metadata.memberID)
            return (vote, isRejoining, log.lastIndex == 0 && !isRejoining && !isJoining)
        }
    }
}
