import MemberEngine
import MemberDriver
import RaftModel
import Storage
import StorageIO

/// What a member has while its process runs, and loses when it ends.
final class MemberProcess {
    let driver: MemberDriver<Host>
    let files: DriverFiles<SimulatedStorage>
    let group: GroupCommit<SimulatedStorage>

    // MARK: The log's writer

    /// Batches that wait for the disk, and those that it is writing.
    var queue: [LogBatch] = []
    var writing: [LogBatch] = []
    var isOutOfSpace = false
    var hasWaitedForSpace = false

    // MARK: File jobs, which run one after the other

    /// Does the part of a job that blocks. Returns the part that belongs on the event loop.
    typealias Job = () -> () -> Void
    var jobs: [(kind: FileJob, run: Job)] = []

    // MARK: Peers and clients

    /// The members that it has been connected with.
    var metPeers: Set<MemberID> = []
    var hasMetAll = false
    /// Whether it has closed a connection while it took the last message.
    var hasDisconnected = false
    /// The term of the leader that it last asked for a new claim, and when it first did.
    var awaitedClaim: (term: UInt64, since: Int64)?
    var isRetiring = false
    var refusesClients = false
    /// nil unless the profile has one.
    var port: SimulatedPort?
    var installedSnapshotsCount = 0
    /// Grows when it has freed its keys for a leader's snapshot.
    var keyDropsCount = 0
    /// Set once it takes v3 writes on a data dir that was etcd's.
    var hasTakenOver = false
    /// The v3 revision at the last delivery; nil before the first.
    var deliveredRevision: Int64?
    let lastIndexAtStart: UInt64
    var firstLogIndex: UInt64 = 0
    /// The sizes of the entries that it has sent as the leader.
    var sentBytes: [UInt64: Int] = [:]
    /// nil before the first turn, and after a leader's snapshot.
    var lastTurn: (applied: UInt64, term: UInt64, isBacklogged: Bool, isWithinEntry: Bool)?
    /// The requests of the operator that wait for their answer.
    var memberChanges: [Ticket: MembershipRequest] = [:]

    init(
        _ driver: MemberDriver<Host>, _ files: DriverFiles<SimulatedStorage>,
        _ group: GroupCommit<SimulatedStorage>
    ) {
        (self.driver, self.files, self.group) = (driver, files, group)
        lastIndexAtStart = driver.engine.lastLogIndex
    }

    var engine: Engine { driver.engine }
    var wal: WAL<SimulatedStorage> { group.wal }
}

/// A batch that was handed to the log.
struct SubmittedBatch {
    var sequence: UInt64
    var snapshot: SnapshotMetadata?
    var entries: [Entry] = []
    var hardState: HardState?
}
