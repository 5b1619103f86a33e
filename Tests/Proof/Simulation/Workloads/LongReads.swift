import MemberEngine
import Models
import V2Store
import MemberDriver
import Platform
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// A client that reads one version of a member's store for a long time, while others write. It
/// either lists all keys in pages or takes a backup.
private final class LongRead {
    private enum Work {
        case listing(PagedListing)
        case backup(BackupCopy)
    }

    private let slot: Int
    private let incarnation: UInt32
    private let work: Work

    /// Returns nil if the member has no state to show.
    init?(_ host: Host, _ random: inout SplitMix64) {
        guard let engine = host.engine, engine.isReadable, engine.appliedIndex > 0,
            engine.appliedIndex >= host.simulator.checker.reference.firstCommonIndex
        else {
            return nil
        }
        (slot, incarnation) = (host.slot, host.incarnation)
        let path = ReferenceState.watchedPaths[0]
        let keys = path.withUnsafeBytes { try? engine.state.v2Store.tree.node(at: $0) }
        if let keys, random.coin() {
            work = .listing(PagedListing(keys, limit: 1 + random.below(5)))
        } else {
            work = .backup(BackupCopy(engine, createdAt: host.wall))
        }
    }

    /// Reads the next part. Returns false when everything was read and checked, or the member has
    /// ended.
    func step(_ simulator: Simulator) throws(Violation) -> Bool {
        guard simulator.runningHost(slot, incarnation) != nil else { return false }
        switch work {
        case .listing(let listing):
            if listing.readPage() { return true }
            try listing.check()
            simulator.coverage.count(.listingRead)
        case .backup(let copy):
            if copy.readPiece() { return true }
            try copy.check(simulator.checker.reference)
            simulator.coverage.count(.backupRead)
        }
        return false
    }
}

/// A listing in pages, which must all come from the version that the first page came from.
private final class PagedListing {
    private let keys: Node
    private let limit: Int
    private let expected: UInt64
    private var digest = Digest()
    /// The last node read, relative to `keys`.
    private var after: [UInt8] = []

    init(_ keys: Node, limit: Int) {
        (self.keys, self.limit) = (keys, limit)
        var walk = keys.walk(isRecursive: true, skipsHidden: false)
        var digest = Digest()
        while let step = walk.next() { Self.add(step, to: &digest) }
        expected = digest.value
    }

    /// Returns whether there may be another page.
    func readPage() -> Bool {
        var entered: [Node] = []
        var walk = keys.walk(isRecursive: true, skipsHidden: false)
        if !after.isEmpty {
            walk = after.withUnsafeBytes {
                keys.walk(isRecursive: true, skipsHidden: false, after: $0, entered: &entered)
            }
        }
        var path = entered.map { $0.withName { Array($0) } }
        var count = 0
        while let step = walk.next() {
            Self.add(step, to: &digest)
            switch step {
            case .close:
                path.removeLast()
                continue
            case .open(let node): path.append(node.withName { Array($0) })
            case .file: break
            }
            count += 1
            guard count == limit else { continue }
            after = path.flatMap { [UInt8(ascii: "/")] + $0 }
            if case .file(let node) = step {
                after += [UInt8(ascii: "/")] + node.withName { Array($0) }
            }
            return true
        }
        return false
    }

    /// Leaves out `.close`, which may come on the page of a directory's last node or on the next.
    private static func add(_ step: NodeWalk.Step, to digest: inout Digest) {
        switch step {
        case .file(let node):
            node.withName { digest.add($0) }
            node.withValue { digest.add($0) }
        case .open(let node): node.withName { digest.add($0) }
        case .close: break
        }
    }

    func check() throws(Violation) {
        guard digest.value != expected else { return }
        throw Violation(
            "listings are of one version", "the pages differ from the version of the first one")
    }
}

/// A copy of the stream that `GET /v2/admin/backup` sends.
private final class BackupCopy {
    private let index: UInt64
    /// The store's hash, if the backup began between two parts of an entry.
    private let hashWithinEntry: UInt64?
    private var stream: SnapshotStream
    private var bytes: [UInt8] = []

    init(_ engine: Engine, createdAt: Int64) {
        let image = engine.state.image()
        index = image.index
        hashWithinEntry = engine.state.isWithinEntry ? engine.state.contentHash : nil
        let header = SnapshotHeader(
            image, member: engine.memberID, cluster: engine.clusterID, createdAt: createdAt)
        stream = SnapshotStream(image, header, pieceBytes: 1024)
    }

    /// Returns whether there may be more.
    func readPiece() -> Bool {
        // `check` finds a backup that ends too early.
        guard let piece = try? stream.next() else { return false }
        bytes += piece
        return true
    }

    /// Restores the backup and checks that its store is the right one for its index.
    func check(_ reference: ReferenceState) throws(Violation) {
        let (disk, path) = (SimulatedStorage(seed: 1), "/backup.ksnap")
        disk.replaceContents(of: path, with: bytes)
        let hash: UInt64
        do {
            hash = try StateImage.read(SnapshotReader(path, storage: disk)).contentHash
        } catch {
            throw Violation("backups can be restored", "that of index \(index): \(error)")
        }
        guard hash == hashWithinEntry ?? reference.hashes[Int(index)] else {
            throw Violation("backups can be restored", "that of index \(index) has another store")
        }
    }
}

/// Runs one `LongRead` after the other.
final class LongReads: Workload {
    private unowned let simulator: Simulator
    private var read: LongRead?

    init(_ simulator: Simulator) { self.simulator = simulator }

    func begin() { scheduleStep(after: Simulation.second) }

    private func scheduleStep(after delay: Int64) {
        simulator.schedule(after: delay) { [self] () throws(Violation) in try step() }
    }

    private func step() throws(Violation) {
        if let current = read {
            if try !current.step(simulator) { read = nil }
        } else if !simulator.faultsAreOver {
            let up = simulator.hosts.filter(\.takesClients)
            if !up.isEmpty {
                read = LongRead(simulator.clientRandom.pick(up), &simulator.clientRandom)
            }
        }
        scheduleStep(after: simulator.clientRandom.around(20 * Simulation.millisecond))
    }
}
