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
    private(set) var replayed: ReplayedLog
    /// The entries after `replayed.end`.
    private(set) var kept: [Entry] = []
    private let state: MemberState
    private let monotonic: Int64
    private let wall: Int64
    private let logger: Logger
    private var pace = ProgressPace()

    init(
        _ replayed: ReplayedLog, _ state: MemberState, monotonic: Int64, wall: Int64,
        _ logger: Logger
    ) {
        (self.replayed, self.state, self.logger) = (replayed, state, logger)
        (self.monotonic, self.wall) = (monotonic, wall)
    }

    func run(
        _ log: RecoveredLog, keeping tail: KeptTail, storage: some FileStorage
    ) throws(WALError) {
        guard let stored = log.storedEntries else { return }
        let (commit, lastIndex) = (log.hardState.commit, log.lastIndex)
        let prefaulter = HeapPrefaulter(
            inputBytes: stored.sizeBytes, on: WorkerPool(named: "kvd-load", threadCount: 1))
        try ReadAhead.run(inputBytes: stored.sizeBytes, blank: EntryPiece()) {
            deliver throws(WALError) in
            var piece = EntryPiece()
            try stored.read(from: storage) { entry in
                let isInTail =
                    lastIndex - entry.index < tail.entryCount && entry.bytesToEnd <= tail.bytes
                piece.append(entry, isKept: isInTail || entry.index > commit)
                guard piece.isFull || entry.index == lastIndex else { return }
                _ = deliver(&piece)
                piece.removeAll()
            }
        } consume: { piece throws(WALError) in
            prefaulter?.advance()
            self.apply(piece)
            self.report(lastIndex: lastIndex)
        }
    }

    private func apply(_ piece: EntryPiece) {
        var replayed = replayed
        piece.forEach(preparing: state) { entry, isKept in
            if isKept || !replayed.apply(entry, to: state, monotonic: monotonic, wall: wall) {
                // A copy of its own size, because the piece reuses the entry's memory.
                let data = entry.data.withUnsafeBytes { [UInt8]($0) }
                kept.append(
                    Entry(kind: entry.kind, term: entry.term, index: entry.index, data: data))
            }
        }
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

    private static let fullBytes = 256 << 10
    private static let fullCount = 2048

    private var heads: [Head] = []
    private var data: [UInt8] = []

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
