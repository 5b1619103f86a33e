import RaftModel
import StorageIO

/// A disk with one member's data dir, and what the checks know about it.
final class Volume: CustomStringConvertible {
    /// The flags with which its member starts.
    enum Start: Equatable {
        case founding
        case joining(ClusterID)
        /// A tool has written the dir, so the start must not found a cluster.
        case prepared
        /// `--force-new-cluster`, until a start succeeds.
        case forced
    }

    let storage: SimulatedStorage
    let slot: Int
    let member: MemberID
    let description: String
    var start: Start
    var timeline: Timeline
    /// The tool that wrote it lost power, so a start may refuse it.
    var isIncomplete = false
    /// It was wiped, or has become another volume.
    var isGone = false
    var log = LogRecord()
    var durablyApplied: UInt64 = 0
    var acknowledgedAt: Int64 = 0
    /// The members that it has long known to have started.
    var acquaintances: Set<MemberID> = []
    /// Another member has recorded its tag in good faith, and may carry it into another history.
    var isVouchedFor = false
    /// The fresh dirs that it has admitted while its history had no name.
    private var guests: [ObjectIdentifier: MemberID] = [:]

    init(
        _ storage: SimulatedStorage, of member: MemberID, on machine: Machine, _ start: Start,
        in timeline: Timeline
    ) {
        (self.storage, self.member, slot) = (storage, member, machine.slot)
        (self.start, self.timeline) = (start, timeline)
        description = "\(machine.name)/\(machine.site.volumes.count)"
        timeline.members.insert(member)
        machine.site.volumes.append(self)
    }

    /// Returns a snapshot of the volume, which has lost what was not synced.
    func copy(on site: Site) -> Volume {
        let disk = storage.copy(seed: site.random.next())
        disk.crash()
        let copy = Volume(disk, of: member, on: site.machines[slot], start, in: timeline)
        copy.log = log
        site.note("\(copy) is a copy of \(self)")
        return copy
    }

    func welcome(_ guest: Volume) { guests[ObjectIdentifier(guest)] = guest.member }

    /// It cannot know that a guest never took part. So it may refuse another dir of that member,
    /// and each peer that has admitted one.
    func mayRefuse(_ other: Volume) -> Bool {
        let known = other.guests.merging([ObjectIdentifier(other): other.member]) { $1 }
        return other !== self
            && guests.contains { own in known.contains { $0.value == own.value && $0 != own } }
    }
}

/// A machine's view of its own disk and of the one at `/shared`.
struct Mounts: FileStorage {
    let own: SimulatedStorage
    let shared: SimulatedStorage

    private func disk(_ path: String) -> SimulatedStorage {
        path.hasPrefix("/shared") ? shared : own
    }

    func open(_ path: String, for use: StorageUse) throws(StorageError) -> SimulatedFile {
        try disk(path).open(path, for: use)
    }

    func rename(_ source: String, to target: String) throws(StorageError) {
        try disk(source).rename(source, to: target)
    }

    func kind(of path: String) throws(StorageError) -> StorageKind? {
        try disk(path).kind(of: path)
    }
    func list(_ path: String) throws(StorageError) -> [String] { try disk(path).list(path) }
    func createDirectory(_ path: String) throws(StorageError) {
        try disk(path).createDirectory(path)
    }
    func remove(_ path: String) throws(StorageError) { try disk(path).remove(path) }
    func syncDirectory(_ path: String) throws(StorageError) { try disk(path).syncDirectory(path) }
    func freeBytes(in path: String) -> Int? { disk(path).freeBytes(in: path) }
    func lock(_ path: String) throws(StorageError) -> SimulatedFile { try disk(path).lock(path) }
    func bootID() throws(StorageError) -> BootID { try own.bootID() }
    var processID: Int32 { own.processID }
}
