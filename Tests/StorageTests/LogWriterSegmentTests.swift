import Foundation
import Platform
import RaftModel
import StorageIO
import Synchronization
import TestSupport
import TestTraits
import Testing

@testable import Storage

/// Segments and full or slow disks under a `LogWriter`.
@Suite struct LogWriterSegmentTests {
    /// A writer with its events, and a way to feed it.
    final class Harness<IO: FileStorage>: Sendable {
        let calls = LogWriterTests.Calls()
        private let events = Mutex<[LogEvent]>([])
        private let writerBox = Mutex<LogWriter<IO>?>(nil)
        private let last = Mutex<UInt64>(0)

        init(_ wal: sending WAL<IO>) {
            let writer = LogWriter(
                wal: wal, onDurable: { [calls] in calls.wasDurable($0) },
                onFailure: { [calls] in calls.failed($0) },
                onEvent: { [self] event in events.withLock { $0.append(event) } })
            writerBox.withLock { $0 = writer }
        }

        var writer: LogWriter<IO> {
            writerBox.withLock { writer in
                guard let writer else { preconditionFailure("set in init") }
                return writer
            }
        }

        var reported: [LogEvent] { events.withLock { $0 } }
        var durable: UInt64 { calls.durable.last ?? 0 }
        var submitted: UInt64 { last.withLock { $0 } }

        /// Submits entry i in batch i.
        func submit(bytes: Int = 700) {
            let i = last.withLock { last in
                last += 1
                return last
            }
            writer.submit(
                LogBatch(
                    sequence: i, hardState: HardState(term: 1, vote: MemberID(1), commit: i - 1),
                    entries: LogFixture.entries(i...i, term: 1, bytes: bytes)))
        }

        /// Submits batches while `condition` holds, each after the last one is durable. Returns
        /// false after a timeout.
        func submit(bytes: Int = 700, while condition: () -> Bool) -> Bool {
            for _ in 0..<10_000 {
                guard condition() else { return true }
                submit(bytes: bytes)
                let isDone = calls.wait {
                    durable == submitted || !calls.failures.isEmpty || isFull
                }
                guard isDone else { return false }
            }
            return false
        }

        var isFull: Bool { writer.metrics.isOutOfSpace }

        func count(_ matches: (LogEvent) -> Bool) -> Int { reported.count { matches($0) } }

        var outOfSpaceCount: Int {
            count { if case .outOfSpace = $0 { true } else { false } }
        }
        var spaceIsBackCount: Int { count { $0 == .spaceIsBack } }

        /// Whether each `.outOfSpace` was followed by one `.spaceIsBack`, except for the last one
        /// if it `lasts`. A disk can be full several times, because the end of a segment frees a
        /// little space.
        func reportsAlternate(lasts: Bool) -> Bool {
            var isFull = false
            var count = 0
            for event in reported {
                switch event {
                case .outOfSpace where isFull, .spaceIsBack where !isFull: return false
                case .outOfSpace:
                    isFull = true
                    count += 1
                case .spaceIsBack: isFull = false
                default: break
                }
            }
            return count > 0 && isFull == lasts
        }
    }

    private func fixture(seed: UInt64 = 1) throws -> LogFixture {
        var fixture = try LogFixture(seed: seed, segmentBytes: 8192)
        fixture.options.segmentFilesMax = 1
        fixture.options.retryAfter = .milliseconds(2)
        return fixture
    }

    private func segmentNames(_ fixture: LogFixture) throws -> [String] {
        try fixture.storage.list(LogFixture.directory).filter { $0.hasSuffix(".wal") }
    }

    // MARK: Releases

    @Test func releasesAndRecycles() throws {
        let fixture = try fixture()
        let harness = Harness(try fixture.create())
        let writer = harness.writer
        #expect(harness.submit { writer.metrics.segmentCount < 6 })
        let index = harness.durable
        writer.release(through: index)
        #expect(harness.calls.wait { writer.metrics.removedCount >= 4 })
        #expect(harness.calls.wait { (try? segmentNames(fixture).count) == 1 })
        // The kept files become the next segments.
        #expect(harness.submit { writer.metrics.segmentCount < 10 })
        writer.stop()
        let metrics = writer.metrics
        #expect(metrics.recycledCount == 2)
        #expect(harness.count { if case .segmentRecycled = $0 { true } else { false } } == 2)
        #expect(
            harness.count { if case .segmentRemoved = $0 { true } else { false } }
                == Int(metrics.removedCount))
        #expect(
            harness.reported.contains(.segmentRecycled("0000000000000000-0000000000000000.wal")))
        var leftOver = 0
        _ = try LogScan.run(LogFixture.directory, storage: fixture.storage) { record in
            if record.offset == 0, let marker = record.marker, marker.durable > 0 { leftOver += 1 }
            return true
        }
        #expect(leftOver == 2)
        let log = try LogReader.read(
            LogFixture.directory, storage: fixture.storage,
            from: WALSnapshotRecord(index: index, term: 1))
        #expect(log.lastIndex == harness.submitted && harness.calls.failures == [])
    }

    /// Power fails while the writer releases, recycles and writes.
    @Test(arguments: 0..<60 as Range<UInt64>)
    func survivesPowerFailuresDuringReleases(seed: UInt64) throws {
        let fixture = try fixture(seed: seed)
        var random = SplitMix64(seed: seed)
        let wal = try fixture.create()
        fixture.storage.inject(StorageFault(nth: 20 + random.below(150), .powerFailure))
        let harness = Harness(wal)
        var snapshot = WALSnapshotRecord.none
        for _ in 0..<120 where harness.calls.failures.isEmpty {
            harness.submit(bytes: random.below(900))
            guard random.chance(percent: 10) else { continue }
            let index = harness.durable
            guard index > snapshot.index else { continue }
            snapshot = WALSnapshotRecord(index: index, term: 1)
            harness.writer.release(through: index)
        }
        harness.writer.stop()
        let durable = harness.durable
        fixture.storage.removeFaults()
        fixture.storage.crash()
        let log = try fixture.recover(from: snapshot).log
        #expect(log.lastIndex >= durable, "seed \(seed)")
        let indices = (snapshot.index...log.lastIndex).dropFirst()
        #expect(log.entries.map(\.index) == Array(indices), "seed \(seed)")
    }

    // MARK: A slow disk

    @Test func reportsSlowSyncs() throws {
        let fixture = try fixture()
        let wal = try fixture.create()
        let isSlow = Mutex(false)
        fixture.storage.observeCalls(seed: 1) { call, _ in
            guard call.operation == .sync, call.path.hasSuffix(".wal") else { return }
            if isSlow.withLock({ $0 }) { usleep(130_000) }
        }
        let harness = Harness(wal)
        harness.submit()
        #expect(harness.calls.wait { harness.durable == 1 })
        let before = harness.writer.metrics.slowSyncCount
        isSlow.withLock { $0 = true }
        harness.submit(bytes: 500)
        #expect(harness.calls.wait { harness.durable == 2 })
        isSlow.withLock { $0 = false }
        harness.writer.stop()
        fixture.storage.observeCalls(seed: 1, nil)
        #expect(harness.writer.metrics.slowSyncCount >= before + 1)
        let slow = harness.reported.contains { event in
            guard case .slowSync(let took, let bytes) = event else { return false }
            return took > LogWriterMetrics.slowSync && bytes > 500
        }
        #expect(slow)
    }

    // MARK: A full disk

    /// A full disk is reported while the reserve has room. Then the queue waits, and is saved
    /// without a restart when the disk has space again.
    @Test func waitsForSpaceIfItsSpareFilesWereRemoved() throws {
        let fixture = try fixture()
        let harness = Harness(try fixture.create())
        func spares() -> [String] {
            ((try? fixture.storage.list(LogFixture.directory)) ?? []).filter {
                $0.hasSuffix(".tmp")
            }
        }
        for _ in 0..<7 { harness.submit() }
        #expect(harness.calls.wait { spares().count == 2 && harness.durable == harness.submitted })
        fixture.storage.capacityBytes = 0
        for name in spares() { fixture.storage.loseFile("\(LogFixture.directory)/\(name)") }
        for _ in 0..<20 { harness.submit() }
        #expect(harness.calls.wait { harness.isFull || !harness.calls.failures.isEmpty })
        fixture.storage.capacityBytes = nil
        #expect(
            harness.calls.wait {
                harness.durable == harness.submitted || !harness.calls.failures.isEmpty
            })
        harness.writer.stop()
        #expect(harness.calls.failures == [])
    }

    @Test func waitsForSpace() throws {
        let fixture = try fixture()
        fixture.storage.capacityBytes = 8192 * 5
        let harness = Harness(try fixture.create())
        let writer = harness.writer
        #expect(harness.submit { !harness.isFull })
        #expect(harness.calls.failures == [])
        // The segment's rest and the reserve have room after the report.
        let durable = harness.durable
        for _ in 0..<3 { harness.submit() }
        #expect(harness.calls.wait { harness.durable >= durable + 3 })
        for _ in 0..<40 { harness.submit() }
        let blocked = harness.calls.wait {
            let names = try? fixture.storage.list(LogFixture.directory)
            return names?.contains("reserve.tmp") == false && writer.queuedBytes > 0
                && harness.reportsAlternate(lasts: true)
        }
        #expect(blocked && harness.durable < harness.submitted && harness.isFull)
        #expect(harness.calls.failures == [])
        fixture.storage.capacityBytes = nil
        #expect(harness.calls.wait { harness.durable == harness.submitted })
        #expect(harness.calls.wait { harness.reportsAlternate(lasts: false) })
        #expect(try fixture.storage.list(LogFixture.directory).contains("reserve.tmp"))
        #expect(!harness.isFull)
        writer.stop()
        #expect(harness.calls.failures == [])
        #expect(try fixture.read().lastIndex == harness.submitted)
        #expect(harness.reportsAlternate(lasts: false))
    }

    /// A snapshot releases old segments, which frees space.
    @Test(arguments: [false, true]) func releasesFreeSpace(failsOnce: Bool) throws {
        let fixture = try fixture()
        if failsOnce { fixture.storage.inject(StorageFault(.remove, on: ".wal", .fail(28))) }
        fixture.storage.capacityBytes = 8192 * 6
        let harness = Harness(try fixture.create())
        #expect(harness.submit { !harness.isFull })
        let last = harness.submitted
        for _ in 0..<30 { harness.submit() }
        // On a busy machine, entries become durable after the disk was reported full.
        var index: UInt64 = 0
        #expect(
            harness.calls.wait {
                index = min(harness.durable, last)
                harness.writer.release(through: index)
                return harness.durable == harness.submitted
            })
        harness.writer.stop()
        #expect(harness.calls.failures == [])
        let log = try LogReader.read(
            LogFixture.directory, storage: fixture.storage,
            from: WALSnapshotRecord(index: index, term: 1))
        #expect(log.lastIndex == harness.submitted)
    }

    /// A stop does not wait for space. The lost queue is reported as a failure.
    @Test func stopDoesNotWaitForSpace() throws {
        var fixture = try fixture()
        fixture.options.retryAfter = .seconds(3600)
        fixture.storage.capacityBytes = 8192 * 4
        let harness = Harness(try fixture.create())
        #expect(harness.submit { !harness.isFull })
        for _ in 0..<60 { harness.submit() }
        #expect(
            harness.calls.wait {
                (try? fixture.storage.list(LogFixture.directory).contains("reserve.tmp")) == false
            })
        harness.writer.stop()
        #expect(harness.calls.failures.count == 1)
        guard case .storage(let error)? = harness.calls.failures.first?.code else {
            Issue.record("\(harness.calls.failures)")
            return
        }
        #expect(error.isOutOfSpace)
        let durable = harness.durable
        #expect(durable < harness.submitted)
        fixture.storage.crash()
        fixture.storage.capacityBytes = nil
        #expect(try fixture.recover().log.lastIndex >= durable)
    }

    /// The file system reserves no blocks, so a write fails in the middle. It is repeated until it
    /// succeeds.
    @Test(arguments: [ENOSPC, EDQUOT])
    func repeatsAFailedWrite(code: Int32) throws {
        let fixture = try fixture()
        let harness = Harness(try fixture.create())
        #expect(harness.submit { harness.durable < 20 })
        fixture.storage.inject(
            StorageFault(.write, on: ".wal", nth: 2, repeats: true, .fail(code)))
        for _ in 0..<10 { harness.submit() }
        #expect(harness.calls.wait { harness.outOfSpaceCount == 1 })
        #expect(harness.calls.failures == [] && harness.spaceIsBackCount == 0)
        fixture.storage.removeFaults()
        #expect(harness.calls.wait { harness.durable == harness.submitted })
        #expect(harness.calls.wait { harness.spaceIsBackCount == 1 })
        harness.writer.stop()
        #expect(harness.calls.failures == [])
        #expect(
            try fixture.read().entries
                == LogFixture.entries(1...harness.submitted, term: 1, bytes: 700))
    }

    /// A file system may allocate only at the sync. No data depend on that of an empty segment.
    @Test func waitsForSpaceIfANewSegmentCannotBeSynced() throws {
        let fixture = try fixture()
        let wal = try fixture.create()
        fixture.storage.inject(
            StorageFault(.sync, on: ".tmp", nth: 1, repeats: true, .fail(ENOSPC)))
        let harness = Harness(wal)
        for _ in 0..<40 { harness.submit() }
        #expect(harness.calls.wait { harness.isFull || !harness.calls.failures.isEmpty })
        fixture.storage.removeFaults()
        #expect(harness.calls.wait { harness.durable == 40 || !harness.calls.failures.isEmpty })
        harness.writer.stop()
        #expect(harness.calls.failures == [])
        #expect(try fixture.read().entries == LogFixture.entries(1...40, term: 1, bytes: 700))
    }

    /// Nothing can be created in the directory. That is reported once, and does not matter while
    /// the segment has room.
    @Test func failedPreparationsWait() throws {
        var fixture = try fixture()
        fixture.options.retryAfter = .seconds(3600)
        let wal = try fixture.create()
        fixture.storage.inject(
            StorageFault(.open, on: ".tmp", nth: 1, repeats: true, .fail(EACCES)))
        fixture.storage.trace = []
        let harness = Harness(wal)
        func reportedCount() -> Int {
            harness.count { if case .segmentNotPrepared = $0 { true } else { false } }
        }
        #expect(harness.submit { harness.durable < 7 })
        #expect(harness.calls.wait { reportedCount() == 1 })
        #expect(harness.submit { harness.durable < 8 })
        harness.writer.stop()
        #expect(harness.calls.failures == [] && reportedCount() == 1)
        // One for the reserve, and possibly one for the next segment.
        let tries = (fixture.storage.trace ?? []).count {
            $0.operation == .open && $0.path.hasSuffix(".tmp")
        }
        #expect((1...2).contains(tries))
        #expect(try fixture.read().lastIndex == harness.submitted)
    }

    @Test func failedPreparationsAreRepeated() throws {
        let fixture = try fixture()
        let wal = try fixture.create()
        fixture.storage.inject(
            StorageFault(.open, on: ".tmp", nth: 1, repeats: true, .fail(EACCES)))
        let harness = Harness(wal)
        #expect(harness.submit { harness.durable < 8 })
        fixture.storage.removeFaults()
        // The writer wakes up without new batches.
        let names = { try? fixture.storage.list(LogFixture.directory) }
        #expect(harness.calls.wait { names()?.contains("reserve.tmp") == true })
        #expect(harness.calls.wait { names()?.count { $0.hasSuffix(".tmp") } == 2 })
        #expect(harness.submit { harness.writer.metrics.segmentCount < 3 })
        harness.writer.stop()
        #expect(harness.calls.failures == [])
    }

    /// A sync is never repeated, and a failing disk is not a full one.
    @Test(arguments: [
        (StorageOperation.sync, ENOSPC), (.sync, EIO), (.write, EIO), (.syncDirectory, ENOSPC),
        (.rename, EIO), (.truncate, EIO),
    ])
    func otherErrorsAreFatal(operation: StorageOperation, code: Int32) throws {
        let fixture = try fixture()
        let wal = try fixture.create()
        let part = operation == .syncDirectory || operation == .rename ? "wal" : ".wal"
        fixture.storage.inject(
            StorageFault(operation, on: part, nth: 1, repeats: true, .fail(code)))
        let harness = Harness(wal)
        _ = harness.submit { harness.calls.failures.isEmpty }
        harness.writer.stop()
        guard case .storage(let error)? = harness.calls.failures.first?.code else {
            Issue.record("\(harness.calls.failures)")
            return
        }
        #expect(error.operation == operation && error.code == code)
        #expect(harness.calls.failures.count == 1)
    }

    /// A restart keeps a complete reserve and removes an incomplete one.
    @Test func reserveSurvivesARestart() throws {
        let fixture = try fixture()
        let path = "\(LogFixture.directory)/reserve.tmp"
        let harness = Harness(try fixture.create())
        #expect(harness.calls.wait { (try? fixture.storage.kind(of: path)) == .file })
        harness.submit()
        harness.writer.stop()
        fixture.storage.killProcess()
        fixture.storage.trace = []
        let again = try fixture.recover().wal
        #expect(again.nextReserve() == nil)
        #expect(fixture.storage.trace?.contains { $0.operation == .remove } == false)
        fixture.storage.killProcess()
        fixture.storage.replaceContents(of: path, with: [0, 0])
        let third = try fixture.recover().wal
        #expect(try fixture.storage.kind(of: path) == nil)
        #expect(third.nextReserve() != nil)
    }

    /// The disk is full at times and loses power. Everything durable is still there.
    @Test(arguments: 0..<80 as Range<UInt64>)
    func survivesFullDisksAndPowerFailures(seed: UInt64) throws {
        let fixture = try fixture(seed: seed)
        var random = SplitMix64(seed: seed)
        let wal = try fixture.create()
        let storage = fixture.storage
        if random.coin() {
            storage.inject(StorageFault(nth: 30 + random.below(200), .powerFailure))
        }
        let harness = Harness(wal)
        for _ in 0..<100 where harness.calls.failures.isEmpty {
            switch random.below(12) {
            case 0: storage.capacityBytes = 8192 * (3 + random.below(6))
            case 1: storage.capacityBytes = nil
            default: harness.submit(bytes: random.below(1200))
            }
        }
        storage.capacityBytes = nil
        #expect(
            harness.calls.wait {
                harness.durable == harness.submitted || !harness.calls.failures.isEmpty
            }, "seed \(seed)")
        harness.writer.stop()
        storage.removeFaults()
        storage.crash()
        let log = try fixture.recover().log
        #expect(log.lastIndex >= harness.durable, "seed \(seed)")
        #expect(log.entries.map(\.index) == Array((0...log.lastIndex).dropFirst()))
        #expect(harness.spaceIsBackCount <= harness.outOfSpaceCount)
    }

    // MARK: A real disk that is full

    @Test(.mountsTmpfs) func survivesARealFullDisk() throws {
        let disk = try #require(SmallDisk.mount(in: try TemporaryDirectory(), megabytes: 4))
        defer { disk.unmount() }
        let path = disk.path
        var options = WALOptions()
        options.segmentBytes = 256 << 10
        options.retryAfter = .milliseconds(5)
        let storage = PosixStorage()
        try storage.createDirectory("\(path)/wal")
        let harness = Harness(
            try WAL.create(
                in: "\(path)/wal", storage: storage, metadata: LogFixture.ids, options: options))
        harness.submit(bytes: 4000)
        #expect(harness.calls.wait { (try? storage.kind(of: "\(path)/wal/reserve.tmp")) == .file })
        // Another file takes the rest of the disk.
        let other = try storage.open("\(path)/other", for: .creating)
        var size = 0
        while (try? other.write([UInt8](repeating: 1, count: 4096), at: size)) != nil {
            size += 4096
        }
        for _ in 0..<400 { harness.submit(bytes: 4000) }
        #expect(
            harness.calls.wait {
                (try? storage.kind(of: "\(path)/wal/reserve.tmp")) == .some(nil)
            })
        #expect(harness.outOfSpaceCount == 1 && harness.calls.failures == [])
        #expect(harness.durable < harness.submitted)
        try other.truncate(sizeBytes: 0)
        #expect(harness.calls.wait { harness.durable == harness.submitted })
        #expect(harness.calls.wait { harness.spaceIsBackCount == 1 })
        harness.writer.stop()
        #expect(harness.calls.failures == [])
        let log = try LogReader.read("\(path)/wal", storage: storage)
        #expect(log.entries == LogFixture.entries(1...harness.submitted, term: 1, bytes: 4000))
    }
}
