import EtcdFiles
import MemberEngine
import Storage
import StorageIO

/// Measures the room for the log, and removes the files that a member can do without while that
/// room is short. Blocks, and can run beside a snapshot that is being saved.
///
///     volume │ newest snapshot │ its log │ next snapshot │◀───────── room ─────────▶│
///                                                          older snapshots and their log
///
/// A member needs its state three times: as two snapshots, and as the log between them. Everything
/// else stays only while the room holds the most log that can precede the next snapshot.
struct VolumeSweep<Disk: FileStorage>: Sendable {
    struct Outcome: Sendable {
        var pressure = SpacePressure.none
        /// Negative if the next snapshot may not fit; nil if the free space is unknown.
        var roomBytes: Int?
        /// The file size of the next snapshot, at most.
        var snapshotBytes = 0
        var removedPaths: [String] = []
        /// The oldest snapshot that is left, after which the log is needed. nil without pressure.
        var oldestIndex: UInt64?
        var error: StorageError?
    }

    let files: DriverFiles<Disk>
    let demand: SpaceDemand
    /// A start can load the snapshot at this index, and needs no older one.
    let safeIndex: UInt64
    /// An interrupted transfer up to this index is of no use.
    let appliedIndex: UInt64
    /// A write has failed for lack of space. A quota does not show in the free space.
    let isFull: Bool

    private var directory: DataDirectory<Disk> { files.directory }
    private var storage: Disk { directory.storage }

    func run() -> Outcome {
        var outcome = Outcome(snapshotBytes: demand.stateBytes)
        measure(&outcome)
        guard outcome.pressure != .none else { return outcome }
        do throws(StorageError) { try sweep(&outcome) } catch { outcome.error = error }
        return outcome
    }

    private func sweep(_ outcome: inout Outcome) throws(StorageError) {
        if let name = files.incoming.forget(upTo: appliedIndex) {
            outcome.removedPaths.append("the received part of \(files.snapshots.path(of: name))")
        }
        let names = try files.snapshots.list().filter { $0.index <= safeIndex }
        let own = names.first.flatMap { $0.format == .kvd ? $0 : nil }
        let ownBytes = try own.map { name throws(StorageError) in
            try storage.open(files.snapshots.path(of: name), for: .reading).sizeBytes()
        }
        // A value of v2 can be in a snapshot three times: in its key, and in two events.
        outcome.snapshotBytes = min(
            demand.stateBytes, ownBytes.map { $0 + 3 * demand.logBytes } ?? .max)
        measure(&outcome)
        guard own != nil, !files.keepsAllSnapshots, outcome.pressure != .none else { return }
        outcome.removedPaths += try files.snapshots.removeBroken()
        for count in (1..<names.count).reversed() {
            measure(&outcome)
            guard outcome.pressure != .none else { break }
            outcome.removedPaths += try files.snapshots.purge(keeping: count, upTo: safeIndex)
                .map(files.snapshots.path)
        }
        outcome.oldestIndex = try files.snapshots.list().map(\.index).min()
        measure(&outcome)
        guard outcome.pressure == .tight else { return }
        // The log that these files needed is not released yet, so the next sweep knows more.
        guard outcome.removedPaths.isEmpty else { return outcome.pressure = .short }
        try emptyEtcdDatabase(&outcome)
    }

    private func measure(_ outcome: inout Outcome) {
        let unwrittenBytes = Int(Double(outcome.snapshotBytes) * (1 - demand.writtenShare))
        // This holds whether the log shares the volume of the snapshots or has its own.
        let rooms = [
            storage.freeBytes(in: directory.walPath),
            storage.freeBytes(in: directory.snapPath).map { $0 - unwrittenBytes },
        ]
        outcome.roomBytes = rooms.compactMap { $0 }.min()
        let room = isFull ? 0 : outcome.roomBytes ?? .max
        outcome.pressure =
            room >= demand.logBytesMax ? .none : room >= demand.logBytesMax / 8 ? .short : .tight
    }

    /// The file stays without its bytes, because its name decides on the meaning of some flags.
    private func emptyEtcdDatabase(_ outcome: inout Outcome) throws(StorageError) {
        if directory.etcdDatabases.contains(.imported) {
            let path = EtcdDatabaseName.imported.path(in: directory.snapPath)
            let hasAuth = (try? EtcdDatabase(path, storage: storage))?.isAuthEnabled != false
            try directory.renameEtcdDatabase(.imported, to: hasAuth ? .emptiedWithAuth : .emptied)
            outcome.removedPaths.append(path)
        }
        for name in directory.etcdDatabases where name == .emptied || name == .emptiedWithAuth {
            let file = try storage.open(name.path(in: directory.snapPath), for: .updating)
            if try file.sizeBytes() > 0 { try file.truncate(sizeBytes: 0) }
        }
    }
}
