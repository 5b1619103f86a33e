import Cluster
package import MemberEngine
import Logging
import Raft
package import RaftModel
package import StateMachine
package import StateRecovery
package import Storage
package import StorageIO

/// A member's start from its data dir, in the only order that is safe. Blocks on the disk.
///
///     a log is there ──────────────────────────────────────────────────────────────┐
///     none ─▶ no member lived here ─▶ who is it to be? ─▶ an empty log is made ────┤
///                                                                                  ▼
///                                                      Recovery: the state, the log and the vote
package struct MemberStart<Disk: FileStorage> {
    package let directory: DataDirectory<Disk>
    /// For the log's writer, which alone uses both from now on.
    package let wal: WAL<Disk>
    package let vote: VoteRecord<Disk>
    /// Its entries are those after `replayed.end`.
    package let log: RecoveredLog
    package let replayed: ReplayedLog
    /// The snapshot that the state was loaded from. Index 0 if there was none.
    package let snapshot: SnapshotMetadata
    private let state: MemberState
    private let snapshotStateBytes: Int
    /// Whether the log existed before this start.
    package let isRestart: Bool
    /// Whether the log lost entries that are not restored yet.
    package let isRejoining: Bool
    /// Whether this start wrote the cluster's first entries.
    package let isFounding: Bool
    private let needsStateTransfer: Bool
    let claim: HistoryClaim
    let isFenced: Bool
    private let isForced: Bool
    /// The members that were kvds before this start.
    let knownKvds: Set<MemberID>
    /// Whether the data dir is an etcd's and has no snapshot of kvd yet.
    let wantsSnapshot: Bool

    package var identity: WALMetadata { log.metadata }
    /// Whether v3 is on in the state, as far as the log was replayed.
    package var usesV3: Bool { state.usesV3 }

    /// Whether an older cluster may list this member's peer URL.
    package var mayBeContested: Bool { isForced || claim.mayBeContested || claim.stage == .fresh }

    /// - Parameter origin: is asked only what the data dir does not say.
    package static func run<Origin: MemberOrigin>(
        _ directory: DataDirectory<Disk>, _ options: Recovery<Disk>.Options, _ origin: inout Origin
    ) throws(Origin.Failure) -> MemberStart {
        let isRestart = try attempt(Origin.self) { () throws(RecoveryError) in
            try findLog(directory)
        }
        if !isRestart {
            let member = try origin.newMember()
            try attempt(Origin.self) { () throws(RecoveryError) in
                try createLog(member, directory, options.wal)
            }
        }
        let recovery = try Recovery.run(directory, options) {
            identity throws(Origin.Failure) in
            try origin.firstMembers(of: identity)
        } failure: {
            Origin.failure($0)
        }
        return try attempt(Origin.self) { () throws(RecoveryError) in
            try MemberStart(recovery, directory, options, isRestart: isRestart)
        }
    }

    private static func attempt<Origin: MemberOrigin, Result>(
        _ origin: Origin.Type, _ step: () throws(RecoveryError) -> Result
    ) throws(Origin.Failure) -> Result {
        do throws(RecoveryError) { return try step() } catch { throw origin.failure(error) }
    }

    // MARK: The log

    private static func findLog(_ directory: DataDirectory<Disk>) throws(RecoveryError) -> Bool {
        let isThere: Bool
        do throws(DataDirectoryError) { isThere = try directory.hasWAL() } catch {
            throw RecoveryError(error)
        }
        if !isThere {
            try checkNoMemberLived(
                in: directory.path, walPath: directory.walPath, storage: directory.storage)
        }
        return isThere
    }

    /// A dir without a log, but with a member's other files, has lost its log. A new member in it
    /// could found an empty cluster in place of a full one.
    ///
    /// - Parameter otherSigns: further files that only a member leaves.
    package static func checkNoMemberLived(
        in path: String, walPath: String, storage: Disk, otherSigns: [String] = []
    ) throws(RecoveryError) {
        try RestoreNote(in: "\(path)/member", storage: storage).checkIsAbsent()
        let signs = try RecoveryError.disk { () throws(StorageError) -> [String] in
            var signs: [String] = []
            if try storage.kind(of: "\(path)/member/snap") == .directory {
                let snapshots = SnapshotDirectory("\(path)/member/snap", storage: storage)
                signs = try snapshots.list().map { snapshots.path(of: $0) }
            }
            for file in ["\(path)/member/mark", "\(path)/member/vote"]
            where try storage.kind(of: file) != nil { signs.append(file) }
            let database = EtcdDatabaseName.etcdsPath(in: path)
            if DatabasePlaceholder.exists(at: database, storage) { signs.append(database) }
            return signs
        }
        guard let sign = signs.first ?? otherSigns.first else { return }
        throw RecoveryError(
            "etcdmain",
            """
            \(walPath) holds no log, but \(sign) shows that a member used this data dir: its log \
            was deleted or moved. Specify its location with --wal-dir, or put it back, or restore \
            the member from a backup, or remove it from the cluster and add it again with an empty \
            data dir; to create a new member here, remove \(path)/member
            """)
    }

    /// Creates an empty log. `Recovery` adds the first entries of a new cluster, at this start or
    /// at the next if this one is interrupted. A joining member gets its entries from the leader.
    private static func createLog(
        _ member: NewMember, _ directory: DataDirectory<Disk>, _ options: WALOptions
    ) throws(RecoveryError) {
        // Must be first. An empty log without the note would pass for a founding member's.
        try RecoveryError.disk { () throws(StorageError) in
            try HistoryFile(in: directory.memberPath, storage: directory.storage).remove()
            if member.isJoining {
                try directory.leave(.joining)
            } else {
                try directory.remove(.joining)
            }
        }
        do throws(WALError) {
            let wal = try WAL.create(
                in: directory.walPath, storage: directory.storage, metadata: member.identity,
                options: options)
            try wal.close()
        } catch {
            throw RecoveryError("etcdmain", "\(error)", storage: error.storage)
        }
    }

    private init(
        _ recovery: Recovery<Disk>, _ directory: DataDirectory<Disk>,
        _ options: Recovery<Disk>.Options, isRestart: Bool
    ) throws(RecoveryError) {
        needsStateTransfer = recovery.needsStateTransfer
        knownKvds = try directory.knownKvds(
            of: recovery.log.metadata, options.logger)
        (self.directory, wal, log) = (directory, recovery.wal, recovery.log)
        (vote, state, snapshot) = (recovery.vote, recovery.state, recovery.snapshot)
        (snapshotStateBytes, replayed) = (recovery.snapshotStateBytes, recovery.replayed)
        (self.isRestart, isRejoining) = (isRestart, recovery.isRejoining)
        (isFounding, claim) = (recovery.isFounding, recovery.claim)
        isForced = recovery.isForced
        isFenced = try directory.keepsFence(
            beginsHistory: recovery.claim.stage != .settled || recovery.isForced)
        directory.setLogBound(isFenced || isRejoining)
        wantsSnapshot = isRestart && !recovery.hasOwnSnapshot && recovery.isEtcds
        let verb = isRestart ? "restarting" : "starting"
        let commit = isRestart ? " at commit index \(log.hardState.commit)" : ""
        options.logger.info(
            "\(verb) member \(identity.memberID) in cluster \(log.metadata.clusterID)\(commit)")
        if claim.isWorthSaving { options.logger.info("this is \(state.history)") }
    }

    /// Returns the engine for this start. Must be called once only.
    package func makeEngine(_ configuration: EngineConfiguration, _ clocks: Clocks) -> Engine {
        Engine(
            configuration: configuration,
            restored: Raft.RestoredState(
                hardState: log.hardState, snapshot: replayed.end, entries: log.entries,
                isRejoining: isRejoining, needsStateTransfer: needsStateTransfer),
            state: state, snapshotStateBytes: snapshotStateBytes, replayed: replayed,
            monotonic: clocks.monotonic, wall: clocks.wall)
    }
}

extension DataDirectory {
    /// Returns whether the member is fenced. Removes the fence of a history that the dir has left.
    fileprivate func keepsFence(beginsHistory: Bool) throws(RecoveryError) -> Bool {
        try RecoveryError.disk { () throws(StorageError) in
            let file = FenceFile(in: memberPath, storage: storage)
            guard try file.exists() else { return false }
            if beginsHistory { try file.remove() }
            return !beginsHistory
        }
    }

    /// Returns which members the last run knew to be kvds. An unusable note is ignored.
    fileprivate func knownKvds(
        of owner: WALMetadata, _ logger: Logger
    ) throws(RecoveryError) -> Set<MemberID> {
        switch try RecoveryError.disk({ () throws(StorageError) in try knownKvdPeers() }) {
        case .none: return []
        case .note(let note) where note.owner == owner: return note.members
        case .note(let note):
            logger.warning(
                """
                \(knownKvdPeersPath) is ignored: it belongs to member \(note.owner.memberID) of \
                cluster \(note.owner.clusterID)
                """)
        case .damaged:
            logger.warning(
                """
                \(knownKvdPeersPath) is ignored, because it is damaged. It is written again when \
                the other members have connected
                """)
        }
        return []
    }
}
