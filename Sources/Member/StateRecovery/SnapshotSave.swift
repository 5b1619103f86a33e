import Glibc
import Platform
package import StateMachine
package import Storage
package import StorageIO
import Synchronization

/// Writes one snapshot and reads it back, piece by piece.
///
///     encode ─▶ compress ─▶ write ─▶ … sync ─▶ read ─▶ decompress ─▶ decode, compare ─▶ … rename
///
/// Older snapshots and segments are removed for it, so it gets its name only after a start could
/// read the same state from it. The bytes come from the system's cache, so this finds faults of the
/// program and of the memory. The regular integrity check finds what the disk loses later.
///
///     the caller's thread                        a thread of low priority
///     run(firstOn:upTo:thenOn:) ───────────────▶ writes pieces while a processor is free
///       waits, up to the limit        ◀───────── done
///       or asks it to stop, and waits ◀───────── has finished its piece
///       continues with the next piece
///       frees the image
///
/// A thread of the idle class yields at once when another one wakes. With any higher class,
/// requests would wait for the rest of its time slice. But on a busy machine an idle thread hardly
/// runs, and the log grows meanwhile. So a thread of low priority continues after the limit.
///
/// The caller's thread has the usual priority, and works while `SnapshotUrgency` asks for full
/// speed. It also does what others must wait for: a long piece, which cannot be taken over, and the
/// freeing, which holds malloc's lock.
package final class SnapshotSave<IO: FileStorage>: Sendable {
    private struct Status {
        var isOver = false
        /// The first piece of a v3 state sorts its keys, in writing and in reading back.
        var sortsNext = false
        var pieceCount = 0
    }

    private struct Work: ~Copyable {
        let image: StateImage
        var encoder: StateEncoder
        let writer: SnapshotWriter<IO>
        /// nil until the whole file is written.
        var readBack: SnapshotReadBack<IO>?
        var status: Status
        var encodedBytes = 0
        var marshallingNanoseconds: Int64 = 0
        var failure: SnapshotError?

        init(_ image: StateImage, _ writer: SnapshotWriter<IO>) {
            self.image = image
            encoder = StateEncoder(image)
            self.writer = writer
            status = Status(sortsNext: image.v3.isOn)
        }

        /// A piece takes less than a millisecond, unless its thread had to wait for a processor.
        /// That wait is no work to rest from.
        private static var workingNanosecondsMax: Int64 { 2_000_000 }

        /// Writing counts as one half, and reading back as the other.
        mutating func measureProgress() -> Double {
            if let read = readBack?.progress { return (1 + read) / 2 }
            return Double(encodedBytes) / Double(max(1, encodedBytes, image.encodedBytesEstimate))
                / 2
        }

        mutating func step(restRatio: Int64) -> Bool {
            let started = MachineClock.monotonicNanoseconds
            let (isMore, waiting): (Bool, Int64)
            status.sortsNext = false
            do throws(SnapshotError) {
                if readBack == nil {
                    (isMore, waiting) = try write()
                } else {
                    (isMore, waiting) = (try readBack?.step() ?? false, 0)
                }
            } catch {
                (failure, status.isOver) = (error, true)
                return false
            }
            status.isOver = !isMore
            let working = MachineClock.monotonicNanoseconds - started - waiting
            if readBack == nil { marshallingNanoseconds += working }
            MachineClock.sleep(nanoseconds: min(working, Self.workingNanosecondsMax) * restRatio)
            return isMore
        }

        /// Returns true, because the file is read back after the last piece, and how long the disk
        /// took.
        private mutating func write() throws(SnapshotError) -> (Bool, Int64) {
            var (writing, pieceBytes): (Int64, Int) = (0, 0)
            let writer = writer
            let isMore = try encoder.next { piece throws(SnapshotError) in
                let begun = MachineClock.monotonicNanoseconds
                try writer.append(piece)
                pieceBytes = piece.count
                writing += MachineClock.monotonicNanoseconds - begun
            }
            status.pieceCount += isMore ? 1 : 0
            encodedBytes += pieceBytes
            if !isMore {
                let begun = MachineClock.monotonicNanoseconds
                try writer.seal()
                readBack = SnapshotReadBack(try writer.reader(), image)
                status.sortsNext = image.v3.isOn
                writing += MachineClock.monotonicNanoseconds - begun
            }
            return (true, writing)
        }
    }

    private enum Turn {
        case notBegun
        case underWay
        case mustEnd
        case ended
    }

    package struct Outcome: Sendable {
        package var file: SnapshotFile
        /// The time spent on encoding, without writing.
        package var marshallingNanoseconds: Int64
        package var pieceCount: Int
        /// The number of pieces from the idle thread.
        package var idlePieceCount: Int
    }

    private let name: SnapshotName
    private let work: Mutex<Work?>
    /// The pause after each piece, as a multiple of the time for the piece.
    private let restRatio: Int64
    private let urgency: SnapshotUrgency

    package init(
        _ image: StateImage, _ header: SnapshotHeader, in directory: SnapshotDirectory<IO>,
        pace: WritePace, restRatio: Int64 = 0, urgency: SnapshotUrgency = SnapshotUrgency()
    ) throws(SnapshotError) {
        work = Mutex(Work(image, try directory.create(header, pace: pace)))
        (name, self.restRatio, self.urgency) = (header.name, restRatio, urgency)
    }

    /// Writes the file, reads it back, and makes it durable under its name. To be called once.
    ///
    /// - Parameters:
    ///   - idle: a worker of the idle class that begins, or nil.
    ///   - limit: how long it may take.
    ///   - slow: a worker of low priority that continues, or nil.
    ///   - isWanted: is called between pieces. If it returns false, the file is removed, and this
    ///     throws.
    package func run(
        firstOn idle: SerialWorker? = nil, upTo limit: Duration = .zero,
        thenOn slow: SerialWorker? = nil,
        while isWanted: @escaping @Sendable () -> Bool = { true }
    ) throws(SnapshotError) -> Outcome {
        var (idleTime, idlePieceCount) = (limit, 0)
        while !status.isOver, isWanted() {
            if isUrgent {
                idleTime = .zero
                while step(), urgency.speed != .gentle, isWanted() {}
            } else if status.sortsNext {
                _ = step()
            } else if let idle, idleTime > .zero {
                idlePieceCount -= status.pieceCount
                idleTime = leave(to: idle, upTo: idleTime, while: isWanted)
                idlePieceCount += status.pieceCount
            } else if let slow {
                _ = leave(to: slow, upTo: .seconds(3600), while: isWanted)
            } else {
                _ = step()
            }
        }
        // Takes the image out of the lock, so that this thread frees it.
        guard let done = work.withLock({ $0.take() }) else {
            preconditionFailure("a snapshot is written once")
        }
        do throws(SnapshotError) {
            if let failure = done.failure { throw failure }
            guard isWanted() else {
                let error = StorageError(.write, "\(name)", code: ECANCELED)
                throw SnapshotError(.storage(error), file: "\(name)")
            }
            return Outcome(
                file: try done.writer.publish(),
                marshallingNanoseconds: done.marshallingNanoseconds,
                pieceCount: done.status.pieceCount,
                idlePieceCount: idlePieceCount)
        } catch {
            done.writer.abandon()
            throw error
        }
    }

    private var isUrgent: Bool { urgency.speed == .full }

    private var status: Status { work.withLock { $0?.status ?? Status(isOver: true) } }

    /// Returns the rest of the limit.
    private func leave(
        to worker: SerialWorker, upTo limit: Duration,
        while isWanted: @escaping @Sendable () -> Bool
    ) -> Duration {
        let turn = SleepingLock(Turn.notBegun)
        worker.submit { [self] in
            let mayBegin = turn.withLock { turn in
                guard turn == .notBegun else { return false }
                turn = .underWay
                return true
            }
            guard mayBegin else { return }
            while turn.withLock({ $0 == .underWay }), isWanted(), !isUrgent, !status.sortsNext {
                guard step() else { break }
            }
            turn.withLockAndWake { $0 = .ended }
        }
        // Asks at intervals, too, because the worker may get no time to ask.
        let interval = Duration.milliseconds(20)
        var (left, isEnded) = (limit, false)
        while !isEnded, left > .zero, isWanted(), !isUrgent {
            isEnded = turn.wait(upTo: min(left, interval), orElse: false) {
                $0 == .ended ? true : nil
            }
            left -= interval
        }
        turn.withLock { turn in
            // The worker does not begin after this.
            if turn == .underWay { turn = .mustEnd } else { turn = .ended }
        }
        turn.wait(upTo: nil, orElse: ()) { $0 == .ended ? () : nil }
        return left
    }

    /// Writes a piece or reads one back. Returns false at the end or after a failure.
    private func step() -> Bool {
        work.withLock { work in
            guard work?.status.isOver == false else { return false }
            let isGentle = urgency.speed == .gentle
            work?.writer.isHurried = !isGentle
            let isMore = work?.step(restRatio: isGentle ? restRatio : 0) ?? false
            urgency.progress = work?.measureProgress() ?? 1
            return isMore
        }
    }
}
