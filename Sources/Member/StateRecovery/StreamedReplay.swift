import Logging
import Platform
import RaftModel
import StateMachine
import Storage
import StorageIO

/// The end of the log that a start leaves in memory for Raft, even if it is committed. Followers
/// that are slightly behind get these entries without a read from the disk.
package struct KeptTail: Sendable {
    package var entryCount: UInt64
    package var bytes: Int

    package init(entryCount: UInt64 = 5000, bytes: Int = 2 << 20) {
        (self.entryCount, self.bytes) = (entryCount, bytes)
    }
}

/// Applies the committed entries of a verified log to a state, as they come from the segments.
///
///     snapshot │ applied here, and never held together │ kept tail │ not committed │
///                                                      └──── returned for Raft ────┘
///
/// An entry after the saved commit index can still be replaced by a leader, so it is never applied.
final class StreamedReplay {
    /// The copies of a value while it is applied: in the entry, its command and the store.
    private static let copyCount = 3

    private(set) var replayed: ReplayedLog
    /// The entries after `replayed.end`.
    private(set) var kept: [Entry] = []
    private let state: MemberState
    private let monotonic: Int64
    private let wall: Int64
    private let logger: Logger
    private let memory: MemoryCeiling
    private var pace = ProgressPace()

    init(
        _ replayed: ReplayedLog, _ state: MemberState, monotonic: Int64, wall: Int64,
        within memory: MemoryCeiling, _ logger: Logger
    ) {
        (self.replayed, self.state, self.logger) = (replayed, state, logger)
        (self.monotonic, self.wall, self.memory) = (monotonic, wall, memory)
    }

    func run(
        _ log: RecoveredLog, keeping tail: KeptTail, storage: some FileStorage
    ) throws(RecoveryError) {
        guard let stored = log.storedEntries else { return }
        let (commit, lastIndex) = (log.hardState.commit, log.lastIndex)
        // Both ways of working ahead take a few megabytes, and each piece can be a large entry.
        let aheadBytes = ReadAhead<EntryPiece>.pieceCount * stored.recordBytesMax
        let inputBytes = memory.canSpare(aheadBytes) ? stored.sizeBytes : 0
        // One processor reads, and one applies.
        let threadCount = min(max(1, Processors.usableCount - 2), 4)
        let isLarge = inputBytes >= HeapPrefaulter.inputBytesMin
        let pool = WorkerPool(named: "kvd-load", threadCount: isLarge ? threadCount : 0)
        let prefaulter = HeapPrefaulter(inputBytes: inputBytes, on: pool)
        var hashing = ReplayHashing(of: state, on: pool)
        defer { hashing.finish() }
        try ReadAhead.run(inputBytes: inputBytes, blank: EntryPiece()) {
            [memory] deliver throws(RecoveryError) in
            try Self.read(stored, from: storage, within: memory, into: deliver) { entry in
                let isInTail =
                    lastIndex - entry.index < tail.entryCount && entry.bytesToEnd <= tail.bytes
                return isInTail || entry.index > commit
            }
        } consume: { piece throws(RecoveryError) in
            if self.memory.canSpare() {
                prefaulter?.advance()
                hashing.advance(bytes: piece.sizeBytes)
            } else {
                // A job can keep versions that a compaction has dropped.
                hashing.finish()
            }
            try self.apply(piece, nextBytesMax: stored.recordBytesMax)
            self.report(lastIndex: lastIndex)
        }
        // The engine would apply the tail without a check.
        if memory.isLimited, memory.roomBytes() < tailBytesMax {
            try applyKept { $0.index <= commit }
        }
    }

    private var tailBytesMax: Int {
        keptBytes * MemoryCeiling.growthMax + state.deletionBytesMax + state.addedBytesMax(of: kept)
    }

    /// Gathers the entries into pieces. A large entry is a piece by itself.
    private static func read(
        _ stored: StoredEntries, from storage: some FileStorage, within memory: MemoryCeiling,
        into deliver: @escaping ReadAhead<EntryPiece>.Deliver,
        isKept: @escaping (StoredEntries.Visited) -> Bool
    ) throws(RecoveryError) {
        var (piece, isWanted, fits) = (EntryPiece(), true, true)
        func flush() {
            if !piece.isEmpty { isWanted = deliver(&piece) }
            piece.removeAll()
        }
        try RecoveryError.log(within: memory) { () throws(WALError) in
            try stored.read(from: storage) { entry in
                if isWanted, fits, entry.data.count > EntryPiece.fullBytes {
                    flush()
                    fits = (try? memory.requireStep(Self.copyCount * entry.data.count)) != nil
                }
                guard isWanted, fits else { return }
                piece.append(entry, isKept: isKept(entry))
                if piece.isFull { flush() }
            }
        }
        guard fits else { throw .memoryShortage }
        flush()
    }

    var keptBytes: Int { kept.reduce(0) { $0 + $1.data.count } }

    /// Applies the first of the `kept` entries.
    func applyKept(while isCommitted: (Entry) -> Bool) throws(RecoveryError) {
        var count = 0
        defer { kept.removeFirst(count) }
        while count < kept.count, isCommitted(kept[count]) {
            guard fits(kept[count]) else { throw .memoryShortage }
            guard replayed.apply(kept[count], to: state, monotonic: monotonic, wall: wall) else {
                if replayed.lacksMemory { throw .memoryShortage }
                return
            }
            kept[count].data = []
            count += 1
        }
    }

    /// Checks the entry's size. `ReplayedLog` checks what that does not show.
    private func fits(_ entry: Entry) -> Bool {
        (try? memory.requireStep((Self.copyCount - 1) * entry.data.count)) != nil
            && (try? memory.advance(entry.data.count)) != nil
    }

    private func apply(_ piece: EntryPiece, nextBytesMax: Int) throws(RecoveryError) {
        let pieceBytesMax = piece.sizeBytes * MemoryCeiling.growthMax
        let readerBytesMax = nextBytesMax * (Self.copyCount + 1)
        let isTight = memory.roomBytes() < pieceBytesMax + readerBytesMax + state.deletionBytesMax
        var (replayed, isShort) = (replayed, false)
        if isTight {
            // The first measurement of the running member sets the limit again.
            state.historyBytesMax = 1
            do { try memory.require() } catch { throw .memoryShortage }
        }
        piece.forEach(preparing: state) { entry, isKept in
            isShort = isShort || replayed.lacksMemory || !fits(entry)
            guard !isShort else { return }
            if isKept || !replayed.apply(entry, to: state, monotonic: monotonic, wall: wall) {
                // A copy of its own size, because the piece reuses the entry's memory.
                let data = entry.data.withUnsafeBytes { [UInt8]($0) }
                kept.append(
                    Entry(kind: entry.kind, term: entry.term, index: entry.index, data: data))
            }
        }
        guard !isShort, !replayed.lacksMemory else { throw .memoryShortage }
        self.replayed = replayed
        _ = state.collectGarbage()
    }

    /// Logs a line every few seconds.
    private func report(lastIndex: UInt64) {
        guard pace.isDue() else { return }
        logger.info("applying the log: at index \(replayed.end.index) of \(lastIndex)")
    }
}

/// Consecutive entries whose data share one buffer, so that an entry costs no allocation.
private struct EntryPiece: Sendable {
    private struct Head {
        var kind: Entry.Kind
        var isKept: Bool
        var term: UInt64
        var index: UInt64
        var dataEnd: Int
    }

    static let fullBytes = 256 << 10
    private static let fullCount = 2048

    private var heads: [Head] = []
    private var data: [UInt8] = []

    var sizeBytes: Int { data.count }
    var isEmpty: Bool { heads.isEmpty }
    var isFull: Bool { data.count >= Self.fullBytes || heads.count >= Self.fullCount }

    mutating func append(_ entry: StoredEntries.Visited, isKept: Bool) {
        data.append(contentsOf: entry.data)
        heads.append(
            Head(
                kind: entry.kind, isKept: isKept, term: entry.term, index: entry.index,
                dataEnd: data.count))
    }

    mutating func removeAll() {
        heads.removeAll(keepingCapacity: true)
        data.removeAll(keepingCapacity: data.count <= 2 * Self.fullBytes)
    }

    func forEach(preparing state: MemberState, _ body: (Entry, _ isKept: Bool) -> Void) {
        // A large entry is not copied again.
        if heads.count == 1, let head = heads.first {
            let entry = Entry(kind: head.kind, term: head.term, index: head.index, data: data)
            return body(entry, head.isKept)
        }
        var (entry, lookAhead) = (Entry(), LookAhead())
        data.withUnsafeBytes { data in
            func bytes(at position: Int) -> UnsafeRawBufferPointer {
                let start = position == 0 ? 0 : heads[position - 1].dataEnd
                return UnsafeRawBufferPointer(rebasing: data[start..<heads[position].dataEnd])
            }
            for (position, head) in heads.enumerated() {
                if position % LookAhead.groupCount == 0 {
                    lookAhead.prepare(state, count: heads.count - position) {
                        bytes(at: position + $0)
                    }
                }
                (entry.kind, entry.term, entry.index) = (head.kind, head.term, head.index)
                entry.data.removeAll(keepingCapacity: true)
                entry.data.append(contentsOf: bytes(at: position))
                body(entry, head.isKept)
            }
        }
    }
}
