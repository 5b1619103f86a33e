package import Cluster
package import Logging
package import Platform
package import RaftModel
package import StateMachine
package import Storage
package import StorageIO

/// The state of a member that starts, as read from its data dir.
///
///     StartingPoint: a snapshot and the log after it
///       ─▶ StreamedReplay: the committed entries; once, before them, the import from an etcd 3
///       ─▶ the log is opened for writing ─▶ are applied entries missing?
///       ─▶ only if damaged and with --rejoin: Salvage, and once more from the beginning
///       ─▶ the history ─▶ a new cluster's first entries ─▶ --force-new-cluster ─▶ the vote record
package struct Recovery<IO: FileStorage> {
    package let state: MemberState
    /// The snapshot that the state was loaded from. Its index is 0 if there is none.
    package internal(set) var snapshot: SnapshotMetadata
    package internal(set) var snapshotStateBytes: Int
    package let wal: WAL<IO>
    /// The entries that were applied to the snapshot's state.
    package internal(set) var replayed: ReplayedLog
    /// Its entries are those after `replayed.end`.
    package internal(set) var log: RecoveredLog
    package let vote: VoteRecord<IO>
    /// Whether the log lost entries that the member has not got back yet.
    package internal(set) var isRejoining: Bool
    /// Whether the state differs from the other members', and has to be replaced by theirs.
    package internal(set) var needsStateTransfer = false
    /// Whether this start writes the first entries of a new cluster.
    package let isFounding: Bool
    /// Whether this start has made the member a cluster of its own.
    package internal(set) var isForced = false
    /// Whether the snapshot is one of kvd's.
    package internal(set) var hasOwnSnapshot: Bool
    /// As `HistoryFile` has it. The state may know more of the history.
    package internal(set) var claim: HistoryClaim
    /// The snapshots that are newer than `snapshot`, and that the log does not contain.
    let passedOver: [SnapshotName]
    /// Whether the state has the v3 data of an etcd 3, which no snapshot has yet.
    var isImport = false

    /// Whether etcd wrote the data dir.
    package var isEtcds: Bool {
        log.report.writer != .kvd || (snapshot.index > 0 && !hasOwnSnapshot)
    }

    package struct Options {
        package var store: StateOptions
        package var wal: WALOptions
        /// The monotonic clock in nanoseconds. The cluster's clock continues from it.
        package var monotonic: Int64
        /// The wall clock, which names a damaged log that is set aside.
        package var unixSeconds: Int64
        package var logger: Logger
        package var walLog = Logger(label: "wal")
        /// The last change of the log's files before this start, in Unix nanoseconds.
        package var logWrittenAt: Int64?
        package var keptTail = KeptTail()
        package var memory = MemoryCeiling.unlimited
        /// Takes the place of the `SharedLogFile`, which a trial must not write.
        var etcdRelease: EtcdRelease?
        /// `--rejoin`
        package var rejoins = false
        /// `--force-new-cluster`
        package var forcesNewCluster = false
        /// For a dir that begins a history: see `HistoryClaim`.
        package var directoryTag = UInt64.random(in: 1 ... .max)

        package init(
            store: StateOptions, wal: WALOptions, monotonic: Int64, unixSeconds: Int64,
            logger: Logger = Logger(label: "etcdserver")
        ) {
            (self.store, self.wal, self.logger) = (store, wal, logger)
            (self.monotonic, self.unixSeconds) = (monotonic, unixSeconds)
        }
    }

    /// Reads the data dir, and writes what the start adds to it. Blocks on the disk.
    ///
    /// - Parameters:
    ///   - firstMembers: returns the members of the new cluster whose log is still empty.
    ///   - failure: converts the errors of the recovery itself.
    package static func run<Failure: Error>(
        _ directory: DataDirectory<IO>, _ options: Options,
        firstMembers: (WALMetadata) throws(Failure) -> [Member],
        failure: (RecoveryError) -> Failure
    ) throws(Failure) -> Recovery {
        let restored: RestoredLog?
        var recovery: Recovery
        do throws(RecoveryError) {
            restored = try RestoredLog(
                directory.walPath, storage: directory.storage, within: options.memory)
            recovery = try read(directory, options)
        } catch {
            throw failure(error)
        }
        let members = recovery.isFounding ? try firstMembers(recovery.log.metadata) : []
        do throws(RecoveryError) {
            try recovery.complete(members, restored, directory, options)
        } catch {
            throw failure(error)
        }
        return recovery
    }

    private static func read(
        _ directory: DataDirectory<IO>, _ options: Options
    ) throws(RecoveryError) -> Recovery {
        if try Salvage.isInterrupted(directory) {
            options.logger.warning("--rejoin: the last start did not finish; starting over")
            try Salvage.run(directory, options)
            return try load(directory, options)
        }
        var isCopy = false
        do throws(RecoveryError) {
            if options.forcesNewCluster { isCopy = try adoptCopy(directory, options) }
        } catch {
            guard error.isMemoryShortage, let found = loadIfWhole(directory, options) else {
                throw error
            }
            return found
        }
        let problem: RecoveryError
        // Holds the lock of a log that is then salvaged.
        var refused: WAL<IO>?
        do throws(RecoveryError) {
            let found = try load(directory, options)
            refused = found.wal
            if !found.isRejoining, !found.isFounding, !isCopy {
                try found.log.checkNothingIsMissing(in: directory)
                if options.rejoins {
                    options.logger.notice("--rejoin: the log is intact; starting normally")
                }
            }
            return found
        } catch {
            problem = error
        }
        // New damage during a rejoin is like the first: each start asks for its goal anew.
        guard options.rejoins, problem.isDamage else { throw problem }
        options.logger.warning("--rejoin: \(problem.description.dropLast(problem.adviceLength))")
        try updateVoteRecord(directory, within: options.memory)
        try Salvage.run(directory, options)
        withExtendedLifetime(refused) {}
        return try load(directory, options)
    }

    /// Adds what this start writes.
    private mutating func complete(
        _ firstMembers: [Member], _ restored: RestoredLog?, _ directory: DataDirectory<IO>,
        _ options: Options
    ) throws(RecoveryError) {
        for note in log.report.notes(lastIndex: log.lastIndex) { options.walLog.warning("\(note)") }
        let isNew = log.lastIndex == 0 && snapshot.index == 0 && !isRejoining && !isImport
        // A founding can be refused, and then leaves the snapshots to a forced start.
        if !isFounding { try setAsidePassedOver(directory, options) }
        try recallHistory(restored: restored, directory, options)
        if isImport { try saveImport(directory, options) }
        try bindClaim(to: restored)
        if isFounding {
            try writeFirstEntries(firstMembers)
            try log.checkNothingIsMissing(in: directory)
            try setAsidePassedOver(directory, options)
        }
        isForced = options.forcesNewCluster && !isNew
        if isForced {
            try forceNewCluster(in: directory, options)
        } else if options.forcesNewCluster {
            options.logger.error(
                "--force-new-cluster has no effect: this member has no data. Remove the flag")
        }
        recallVote()
    }

    /// The log can reach their index and term by other entries, if it is an earlier copy.
    private func setAsidePassedOver(_ directory: DataDirectory<IO>, _ options: Options)
        throws(RecoveryError)
    {
        try SnapshotDirectory(directory.snapPath, storage: directory.storage)
            .setAside(passedOver, because: "the log does not contain it", options.logger)
    }

    mutating func take(_ replay: StreamedReplay, _ options: Options) {
        (replayed, log.entries, log.storedEntries) = (replay.replayed, replay.kept, nil)
        guard replayed.entryCount > 0 else { return }
        options.logger.info(
            "applied \(replayed.entryCount) entries of the log, up to index \(replayed.end.index)")
    }

    /// Writes the entries that every first member's log begins with.
    private mutating func writeFirstEntries(_ members: [Member]) throws(RecoveryError) {
        let state = Bootstrap.hardState(members)
        let entries = Bootstrap.entries(members)
        let wal = wal
        try RecoveryError.log { () throws(WALError) in
            try wal.append(hardState: state, entries: entries)
            try wal.sync()
        }
        (log.hardState, log.entries) = (state, entries)
        (log.lastIndex, log.lastTerm) = (UInt64(entries.count), Bootstrap.term)
    }

    /// A log that lost its end may have lost the last vote, which the vote record still has.
    private mutating func recallVote() {
        guard let (term, vote) = vote.recalled else { return }
        log.hardState.recall(term: term, vote: vote)
    }
}

extension HardState {
    /// Takes over a promise if it is later than this one.
    package mutating func recall(term: UInt64, vote: MemberID) {
        guard term > self.term || (term == self.term && self.vote == .none) else { return }
        (self.term, self.vote) = (term, vote)
    }
}

extension RecoveredLog {
    /// Throws if the log ends before what was applied: see `AppliedIndexFile`.
    func checkNothingIsMissing(
        in directory: DataDirectory<some FileStorage>
    ) throws(RecoveryError) {
        let file = AppliedIndexFile(directory, of: metadata.memberID)
        let lost = try RecoveryError.disk { () throws(StorageError) in
            try file.lostIndex(logEndingAt: lastIndex)
        }
        guard let applied = lost else { return }
        throw RecoveryError(
            "wal",
            """
            the log in \(directory.walPath) ends at index \(lastIndex), but this member had \
            applied entries up to \(applied) (\(directory.markPath)): entries that were \
            acknowledged are missing at its end. Start it with --rejoin to fetch them from its \
            peers, or restore the data dir from a backup. If this is a copy of a running member's \
            data dir, --force-new-cluster makes a new cluster from it
            """, isDamage: true)
    }
}
