package import Cluster
package import MemberEngine
package import StateMachine
package import RaftModel
package import Storage
package import StorageIO

/// The services that a `MemberDriver` needs. All calls come on the driver's thread, and take effect
/// in the order in which they come. During a call, the only method of the driver that may be called
/// is `needsTurn`.
package protocol MemberIO: AnyObject {
    associatedtype Disk: FileStorage

    // MARK: Time

    var clocks: Clocks { get }

    /// Calls `MemberDriver.turn` once, soon.
    func scheduleTurn()

    func wait(_ duration: Duration, then: @escaping () -> Void)

    // MARK: Disk

    /// Writes a batch after all earlier ones, and then calls `MemberDriver.persisted`.
    func write(_ batch: LogBatch)

    /// No snapshot and no follower needs the log up to `index` any more.
    func releaseLog(through index: UInt64)

    /// Tells the log how much it may keep of what is released.
    func setSpacePressure(_ pressure: SpacePressure)

    /// Runs `job` where it can block, after all earlier jobs, and then calls `then` with its result
    /// on the driver's thread. Frees `job` on the thread that ran it, because what it holds can be
    /// large.
    func run<Result: Sendable>(
        _ kind: FileJob, _ job: @escaping @Sendable () -> Result, then: @escaping (Result) -> Void)

    // MARK: Peers

    /// Any of the messages may get lost.
    func send(_ messages: [Message])

    /// Sends a snapshot file and the message that announces it, and then calls
    /// `MemberDriver.snapshotFinished`.
    func send(_ file: OpenSnapshot<Disk>, with message: Message)

    /// The other members changed to these, voters and learners.
    func membersChanged(_ others: [Member])

    /// Closes the streams of a member, which then connects again.
    func disconnect(_ member: MemberID)

    /// Tells a member `historyClaim` beside its open streams. It may get lost.
    func tellClaim(to member: MemberID)

    func askVersions(
        of members: [Member], then: @escaping ([MemberID: MemberVersions?]) -> Void)

    /// Fetches a peer's own list of members. It is nil if the peer gives none.
    func askMembers(of member: Member, then: @escaping ([Member]?) -> Void)

    // MARK: Clients

    /// Called every turn, even if there is nothing to deliver.
    func deliver(answers: [(Ticket, Outcome)], changes: StateChanges)

    /// Frees `garbage` on a thread that can block.
    func discard(_ garbage: [Garbage])

    /// Accepts no more requests. Waiting ones are still answered.
    func refuseClients()

    // MARK: Events

    /// Stops this member.
    func stop(for reason: StopReason)

    /// Reports an event, for statistics and tests.
    func note(_ event: MemberEvent)
}

/// The time of both clocks, in nanoseconds.
package struct Clocks: Equatable, Sendable {
    /// Never goes back.
    package var monotonic: Int64
    /// Unix time. It can jump at any time.
    package var wall: Int64

    package init(monotonic: Int64, wall: Int64) {
        (self.monotonic, self.wall) = (monotonic, wall)
    }
}

/// The purpose of a job that can block.
package enum FileJob: Sendable {
    case saveSnapshot
    case findSnapshot
    case takeSnapshot
    case writeNote
    /// Can run before earlier jobs of other kinds.
    case noteAppliedIndex
    /// Sweeps the volume. Can run beside any other job.
    case upkeep
    /// Reads entries for a follower. Can run before earlier jobs of other kinds.
    case readLog
}

package enum MemberEvent {
    /// The log has this turn's batches. Nothing else of the turn has been sent yet.
    case logHandedOver
    /// A leader's snapshot has replaced the state. It counts once batch `sequence` is durable.
    case snapshotInstalled(SnapshotMetadata, sequence: UInt64)
    case snapshotSaved(SavedSnapshot)
    case snapshotFailed(SnapshotError)
    /// A read of the log for a follower has ended, with this error or without one.
    case logRead(LogCursorError?)
    /// The store differs from that of a majority.
    case stateIsVoid
    /// The member has restored everything that its log had lost, and the data dir says so.
    case rejoined
}
