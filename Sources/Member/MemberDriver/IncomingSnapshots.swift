import MemberEngine
import Platform
package import RaftModel
import StateMachine
package import Storage
package import StorageIO
import Synchronization

/// The snapshots that kvd leaders send. An interrupted one is kept, also over a restart of this
/// member, so that its leader can continue where it stopped.
///
/// Can be called on any thread. Refuses all snapshots until `recover` has finished.
package final class IncomingSnapshots<Disk: FileStorage>: Sendable {
    private struct State {
        /// The files that are being written, with the identities of the senders' files.
        var active: [SnapshotName: String] = [:]
        var suspended: IncomingSnapshot<Disk>?
        /// The file of the last run is not verified yet.
        var isRecovering = true
        /// The last snapshot did not fit into the memory.
        var isPaused = false
        /// Durable, and waiting for the leader's message.
        var arrived: [ArrivedSnapshot] = []
        var arrivedDatabases: [IncomingDatabase<Disk>] = []
        var databaseCount = 0
        /// This member's own keys, while a file is being written.
        var ownKeys: ReadView?
        /// See `Engine.roomForSnapshot`.
        var roomBytes: Int?
        var ceiling = MemoryCeiling.unlimited

        /// Returns the keys, so that the caller frees them outside the lock.
        mutating func end(_ name: SnapshotName) -> ReadView? {
            active[name] = nil
            return ownKeys.take()
        }
    }

    let directory: SnapshotDirectory<Disk>
    private let cluster: ClusterID
    private let state = Mutex(State())

    init(_ directory: SnapshotDirectory<Disk>, _ cluster: ClusterID) {
        (self.directory, self.cluster) = (directory, cluster)
    }

    package enum Refusal: Error, CustomStringConvertible {
        case busy(SnapshotName)
        case recovering
        case paused
        case gone(offset: Int)
        case file(SnapshotError)

        package var description: String {
            switch self {
            case .busy(let name): "\(name) is already being received"
            case .recovering:
                "a snapshot that arrived in part before a restart is being verified: send it "
                    + "again later"
            case .paused: "the last snapshot did not fit into this member's memory limit"
            case .gone(let offset):
                "the first \(offset) bytes of that snapshot are no longer available: send all of it"
            case .file(let error): "\(error)"
            }
        }
    }

    /// Returns how much of that file has arrived. Returns nil while bytes of a lost connection are
    /// still being written, because with the answer 0 the leader would send all of it again.
    package func offset(of identity: String) -> Int? {
        state.withLock { state in
            guard !state.isRecovering, !state.active.values.contains(identity) else { return nil }
            guard let suspended = state.suspended, suspended.identity == identity else { return 0 }
            return suspended.receivedBytes
        }
    }

    var isArriving: Bool { state.withLock { !$0.active.isEmpty } }

    /// Offers this member's keys to the snapshot that is arriving, which then takes memory only for
    /// the keys that differ.
    func share(_ keys: ReadView) {
        _ = state.withLock { $0.active.isEmpty ? nil : exchange(&$0.ownKeys, with: keys) }
    }

    var sharedKeys: ReadView? { state.withLock { $0.ownKeys } }

    var roomBytes: Int? { state.withLock { $0.roomBytes } }

    var ceiling: MemoryCeiling { state.withLock { $0.ceiling } }

    func setRoom(bytes: Int?, below ceiling: MemoryCeiling) {
        state.withLock { ($0.roomBytes, $0.ceiling) = (bytes, ceiling) }
    }

    func setIsPaused(_ isPaused: Bool) { state.withLock { $0.isPaused = isPaused } }

    /// Recovers and verifies what the last run received in part.
    func recover() -> IncomingSnapshot<Disk>? {
        var found: IncomingSnapshot<Disk>?
        if let partial = try? directory.partial() {
            found = try? IncomingSnapshot(self, cluster, recovering: partial)
        }
        state.withLock { state in (state.suspended, state.isRecovering) = (found, false) }
        return found
    }

    /// This member has the state at `index`, so older snapshots are useless. Returns the one whose
    /// part it has removed.
    @discardableResult
    func forget(upTo index: UInt64) -> SnapshotName? {
        let old = state.withLock { state -> IncomingSnapshot<Disk>? in
            guard let suspended = state.suspended, suspended.name.index <= index else { return nil }
            state.suspended = nil
            return suspended
        }
        old?.removeFile()
        return old?.name
    }

    /// Starts a snapshot, or continues one at `offset`. An interrupted snapshot that does not
    /// continue is removed.
    ///
    /// - Parameter identity: identifies the sender's file; empty if unknown.
    package func take(
        _ metadata: SnapshotMetadata, identity: String, offset: Int
    ) throws(Refusal) -> IncomingSnapshot<Disk> {
        let name = SnapshotName(term: metadata.term, index: metadata.index, format: .kvd)
        let (isRecovering, isPaused) = state.withLock { ($0.isRecovering, $0.isPaused) }
        guard !isRecovering else { throw .recovering }
        guard !isPaused else { throw .paused }
        let (isFree, suspended) = state.withLock { state in
            guard state.active[name] == nil else {
                return (false, nil as IncomingSnapshot<Disk>?)
            }
            state.active[name] = identity
            defer { state.suspended = nil }
            return (true, state.suspended)
        }
        guard isFree else { throw .busy(name) }
        if let suspended, !identity.isEmpty, suspended.identity == identity,
            suspended.metadata == metadata, suspended.receivedBytes == offset
        {
            return suspended
        }
        suspended?.removeFile()
        guard offset == 0 else {
            settled(name)
            throw .gone(offset: offset)
        }
        do throws(SnapshotError) {
            return try IncomingSnapshot(self, metadata, identity: identity)
        } catch {
            settled(name)
            throw .file(error)
        }
    }

    func suspend(_ snapshot: IncomingSnapshot<Disk>) {
        let (old, _) = state.withLock { state in
            (exchange(&state.suspended, with: snapshot), state.end(snapshot.name))
        }
        old?.removeFile()
    }

    func settled(_ name: SnapshotName) { _ = state.withLock { $0.end(name) } }

    func arrived(_ snapshot: ArrivedSnapshot, as name: SnapshotName) {
        _ = state.withLock { state in
            state.arrived.append(snapshot)
            return state.end(name)
        }
    }

    /// Starts the database that an etcd 3 sends behind its snapshot's message.
    package func takeDatabase(_ metadata: SnapshotMetadata) -> IncomingDatabase<Disk> {
        let number = state.withLock { exchange(&$0.databaseCount, with: $0.databaseCount + 1) }
        let path = "\(directory.path)/received-\(number).db.tmp"
        return IncomingDatabase(metadata, at: path, storage: directory.storage) { [self] database in
            state.withLock { $0.arrivedDatabases.append(database) }
        }
    }

    func takeArrivedDatabase(_ metadata: SnapshotMetadata) -> IncomingDatabase<Disk>? {
        state.withLock { state in
            let place = state.arrivedDatabases.firstIndex { $0.metadata == metadata }
            return place.map { state.arrivedDatabases.remove(at: $0) }
        }
    }

    var hasArrived: Bool { state.withLock { !$0.arrived.isEmpty || !$0.arrivedDatabases.isEmpty } }

    /// Frees the snapshots whose messages will not come. Blocks.
    func dropArrived() {
        let (_, databases) = state.withLock {
            (exchange(&$0.arrived, with: []), exchange(&$0.arrivedDatabases, with: []))
        }
        for database in databases { database.abandon() }
    }

    /// Removes and returns a snapshot that has arrived as a file.
    func takeArrived(_ metadata: SnapshotMetadata) -> ArrivedSnapshot? {
        state.withLock { state in
            let place = state.arrived.firstIndex { $0.metadata == metadata }
            return place.map { state.arrived.remove(at: $0) }
        }
    }
}
