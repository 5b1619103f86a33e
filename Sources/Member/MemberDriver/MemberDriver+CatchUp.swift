import Logging
import MemberEngine
import Platform
import Raft
import RaftModel
import Storage
import StorageIO

/// Entries for followers that have left memory are read from the log on disk, on another thread.
extension MemberDriver {
    private typealias LogRead = (entries: [Entry], previousTerm: UInt64, cursor: LogCursor<IO.Disk>)

    func readLog(_ wanted: Raft.EntriesWanted) {
        // The first entries may be of an older etcd, and end a later one.
        guard wanted.first > 1 || !isEtcd3(wanted.member) else {
            engine.entriesUnavailable(wanted, isDamaged: false)
            return needsTurn()
        }
        let files = files
        let cursor =
            feeds.cursor(of: wanted.member)
            ?? LogCursor(files.directory.walPath, storage: files.directory.storage) {
                files.isStopping
            }
        let request = request(for: wanted)
        holds.feed(wanted.member, after: wanted.first - 1, now: io.clocks.monotonic)
        io.run(.readLog) { () -> Result<LogRead, LogCursorError> in
            var cursor = cursor
            do throws(LogCursorError) {
                let (entries, previousTerm) = try cursor.read(request)
                return .success((entries, previousTerm, cursor))
            } catch {
                return .failure(error)
            }
        } then: { [weak self] result in
            guard let self, !files.isStopping else { return }
            advance()
            switch result {
            case .success(let read): send(read, for: wanted)
            case .failure(let error): fallBack(wanted, after: error)
            }
            needsTurn()
        }
    }

    private func request(for wanted: Raft.EntriesWanted) -> LogCursor<IO.Disk>.Request {
        // The entries are copied into a message and into the stream's buffers.
        let fitting = engine.memory.use.map {
            max(64 << 10, ($0.limitBytes - $0.residentBytes) / 64)
        }
        var request = LogCursor<IO.Disk>.Request(
            wanted.first...wanted.last.index, lastTerm: wanted.last.term,
            bytesMax: min(wanted.bytesMax, fitting ?? .max))
        // The publication that allows a snapshot may need this follower for its quorum.
        if !feeds.continuesSnapshot(wanted.member, at: wanted.first), engine.mayTakeSnapshot {
            request.limit = (engine.snapshotIndex, engine.snapshotCostBytes)
        }
        return request
    }

    private func send(_ read: LogRead, for wanted: Raft.EntriesWanted) {
        if feeds.read(with: read.cursor, for: wanted.member, now: io.clocks.monotonic) {
            log.info(
                """
                member \(wanted.member) catches up from the log on disk, from entry \
                \(wanted.first) on; the log in memory begins at \(wanted.last.index + 1)
                """)
        }
        io.note(.logRead(nil))
        engine.entriesRead(read.entries, previousTerm: read.previousTerm, for: wanted)
    }

    private func fallBack(_ wanted: Raft.EntriesWanted, after error: LogCursorError) {
        feeds.end(wanted.member)
        holds.end(wanted.member)
        let isDamaged = if case .damaged = error { true } else { false }
        log.log(
            level: isDamaged ? .warning : .info,
            "member \(wanted.member) needs a snapshot in place of entry \(wanted.first): \(error)")
        io.note(.logRead(error))
        engine.entriesUnavailable(wanted, isDamaged: isDamaged)
    }

    // MARK: The log that followers need

    /// Releases the log that neither a snapshot nor a follower needs.
    func releaseLog() {
        if holds.hasFollowers {
            let progress = engine.raftStatus.progress
            holds.update(firstInMemory: engine.firstLogIndex, now: io.clocks.monotonic) { member in
                progress.first { $0.id == member }?.match
            }
        }
        guard holds.hasWaitingRelease else { return }
        let offered = offers.values.lazy.map(\.file.metadata.index).min()
        let isFull = engine.isDiskFull || volume.pressure == .tight
        if let index = holds.nextRelease(offered: offered, isDiskFull: isFull) {
            io.releaseLog(through: index)
        }
    }

    /// A follower cannot catch up while its snapshot is being sent, so that time does not count.
    func countAgainstHolds(_ entries: [Entry]) {
        guard holds.hasWaitingRelease, offers.isEmpty else { return }
        // A record takes at most 64 bytes more than its data.
        holds.logGrew(by: entries.reduce(0) { $0 + $1.data.count + 64 })
    }
}
