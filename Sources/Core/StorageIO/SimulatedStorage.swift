import Glibc
import Platform
import Synchronization

/// A disk in memory that provides only the guarantees of `FileStorage`, and fails on demand.
///
/// - `crash()` is a power failure. A random part of the unsynced sectors, file sizes and names
///   survives.
/// - `killProcess()` is a `kill -9`. All writes survive; open files and locks are gone.
/// - `inject(_:)` makes the n-th call of a kind fail, or lets power fail in it.
/// - `capacityBytes` limits the size of all files. Calls over it throw `ENOSPC`.
/// - `flipBit` damages a file.
///
/// The seed and the calls determine everything that happens. Thread-safe.
public final class SimulatedStorage: FileStorage {
    let disk: Mutex<SimulatedDisk>

    public init(seed: UInt64) {
        disk = Mutex(SimulatedDisk(seed: seed))
    }

    private init(_ disk: sending SimulatedDisk) { self.disk = Mutex(disk) }

    // MARK: For tests

    /// Calls `body` before each call with a copy of the disk, which a test can crash and recover
    /// from. The copy has no faults. Its random numbers follow from `seed` and the number of calls.
    /// A nil `body` ends the observation.
    ///
    /// `body` must not use this disk itself.
    public func observeCalls(
        seed: UInt64, _ body: (@Sendable (StorageCall, SimulatedStorage) -> Void)?
    ) {
        disk.withLock { disk in
            guard let body else {
                disk.observer = nil
                return
            }
            disk.observer = { call, now in
                body(call, Self.copy(of: now, seed: seed))
            }
        }
    }

    /// Returns a copy of the disk without its faults, as a snapshot of a volume has it.
    package func copy(seed: UInt64) -> SimulatedStorage {
        Self.copy(of: disk.withLock { $0 }, seed: seed)
    }

    private static func copy(of disk: SimulatedDisk, seed: UInt64) -> SimulatedStorage {
        var copy = disk
        (copy.observer, copy.faults, copy.trace) = (nil, [], nil)
        copy.random = SplitMix64(seed: seed &+ UInt64(copy.callCount) &* 0x9e37)
        return SimulatedStorage(copy)
    }

    /// Selects which unsynced changes survive a crash.
    public enum Survivors: Sendable {
        /// A random part of the sectors and names, and a random size.
        case any
        case nothing
        case everything
    }

    /// Power fails and returns.
    public func crash(keeping survivors: Survivors = .any) {
        disk.withLock { $0.crash(keeping: survivors) }
    }

    /// The process dies, and the machine keeps running.
    public func killProcess() { disk.withLock { $0.killProcess() } }

    public func inject(_ fault: StorageFault) { disk.withLock { $0.faults.append((fault, 0)) } }

    public func removeFaults() { disk.withLock { $0.faults = [] } }

    /// Number of calls so far, failed ones included.
    public var callCount: Int { disk.withLock { $0.callCount } }

    /// Whether power has failed in a call, and `crash()` has not been called since.
    public var isPoweredOff: Bool { disk.withLock { !$0.isUp } }

    /// Size of all files that have a name.
    public var usedBytes: Int { disk.withLock { $0.usedBytes } }

    /// The calls made since this was set; nil if they are not recorded.
    public var trace: [StorageCall]? {
        get { disk.withLock { $0.trace } }
        set { disk.withLock { $0.trace = newValue } }
    }

    /// Limit for the size of all files; nil if there is none.
    public var capacityBytes: Int? {
        get { disk.withLock { $0.capacityBytes } }
        set { disk.withLock { $0.capacityBytes = newValue } }
    }

    /// Flips one bit of a file, in the cache and on the disk. Not counted as a call.
    public func flipBit(_ bit: Int, ofByte offset: Int, in path: String) {
        precondition((0..<8).contains(bit))
        var bytes = contents(of: path)
        bytes[offset] ^= 1 << UInt8(bit)
        replaceContents(of: path, with: bytes)
    }

    /// Removes a file from the disk, durably. Not counted as a call.
    public func loseFile(_ path: String) { disk.withLock { $0.loseFile(path) } }

    /// The current contents of a file. Not counted as a call.
    public func contents(of path: String) -> [UInt8] {
        disk.withLock { disk in
            guard let id = disk.find(path) else { preconditionFailure("no file \(path)") }
            disk.foldMapping(id)
            return disk.nodes[id].cached
        }
    }

    /// Replaces a file's contents, durably, and creates the file if it is missing. Not counted as a
    /// call.
    public func replaceContents(of path: String, with bytes: [UInt8]) {
        disk.withLock { disk in
            let id = disk.find(path) ?? disk.createDurably(path)
            disk.nodes[id].cached = bytes
            disk.nodes[id].durable = bytes
            disk.nodes[id].dirty = []
        }
    }

    // MARK: FileStorage

    public func open(_ path: String, for use: StorageUse) throws(StorageError) -> SimulatedFile {
        let (id, epoch) = try perform(.open, path) { disk throws(StorageError) in
            (try disk.open(path, for: use), disk.epoch)
        }
        // Outside of the lock, because a file's deinit takes it.
        return SimulatedFile(storage: self, path: path, id: id, epoch: epoch)
    }

    public func kind(of path: String) throws(StorageError) -> StorageKind? {
        try perform(.inspect, path) { disk throws(StorageError) in
            disk.find(path).map { disk.nodes[$0].isDirectory ? .directory : .file }
        }
    }

    public func list(_ directory: String) throws(StorageError) -> [String] {
        try perform(.list, directory) { disk throws(StorageError) in
            let id = try disk.directory(directory, .list)
            return disk.nodes[id].names.keys.sorted {
                $0.utf8.lexicographicallyPrecedes($1.utf8)
            }
        }
    }

    public func createDirectory(_ path: String) throws(StorageError) {
        try perform(.createDirectory, path) { disk throws(StorageError) in
            let (parent, name) = try disk.parent(of: path, .createDirectory)
            guard disk.nodes[parent].names[name] == nil else {
                throw StorageError(.createDirectory, path, code: EEXIST)
            }
            disk.link(name, to: disk.newNode(isDirectory: true), in: parent)
        }
    }

    public func rename(_ source: String, to target: String) throws(StorageError) {
        try perform(.rename, source) { disk throws(StorageError) in
            try disk.rename(source, to: target)
        }
    }

    public func remove(_ path: String) throws(StorageError) {
        try perform(.remove, path) { disk throws(StorageError) in
            let (parent, name) = try disk.parent(of: path, .remove)
            guard let id = disk.nodes[parent].names[name] else {
                throw StorageError(.remove, path, code: ENOENT)
            }
            guard disk.nodes[id].names.isEmpty else {
                throw StorageError(.remove, path, code: ENOTEMPTY)
            }
            disk.nodes[parent].names[name] = nil
            disk.nodes[parent].pendingNames.append(.remove(name))
        }
    }

    public func syncDirectory(_ directory: String) throws(StorageError) {
        let call = StorageCall(operation: .syncDirectory, path: directory)
        try disk.withLock { disk throws(StorageError) in
            let failure = try disk.admit(call)
            if failure?.isLie == true { return }
            if let failure, !failure.isPowerFailure || disk.random.coin() { throw failure.error }
            try disk.syncNames(of: directory)
            if let failure { throw failure.error }
        }
    }

    /// The rest of `capacityBytes`. Not counted as a call, so no fault applies.
    public func freeBytes(in directory: String) -> Int? {
        disk.withLock { disk in disk.capacityBytes.map { max(0, $0 - disk.usedBytes) } }
    }

    public func lock(_ path: String) throws(StorageError) -> SimulatedFile {
        let file = try open(path, for: .creatingIfMissing)
        try lockUnchanged(file)
        try sign(file)
        return file
    }

    /// The process id of all users of a simulated disk.
    public static let processID: Int32 = 4242
    public var processID: Int32 { Self.processID }

    public func bootID() throws(StorageError) -> BootID {
        try perform(.bootID, "/proc/sys/kernel/random/boot_id") { disk throws(StorageError) in
            disk.bootID
        }
    }

    /// Counts and records a call, applies faults, and carries it out.
    func perform<Result: Sendable>(
        _ operation: StorageOperation, _ path: String, at offset: Int = 0, count: Int = 0,
        openedIn epoch: Int? = nil, _ effect: (inout SimulatedDisk) throws(StorageError) -> Result
    ) throws(StorageError) -> Result {
        let call = StorageCall(operation: operation, path: path, offset: offset, count: count)
        return try disk.withLock { disk throws(StorageError) in
            guard let failure = try disk.admit(call, openedIn: epoch) else {
                return try effect(&disk)
            }
            // Power fails before the effect or after it.
            if failure.isPowerFailure, disk.random.coin() { _ = try effect(&disk) }
            throw failure.error
        }
    }
}
