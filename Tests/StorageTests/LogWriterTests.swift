import Foundation
import Metrics
import Platform
import ProcessSupport
import RaftModel
import StorageIO
import Synchronization
import TestSupport
import Testing

@testable import Storage

@Suite struct LogWriterTests {
    /// Records the writer's callbacks.
    final class Calls: Sendable {
        private let state = Mutex((durable: [UInt64](), failures: [WALError]()))

        var durable: [UInt64] { state.withLock { $0.durable } }
        var failures: [WALError] { state.withLock { $0.failures } }

        func wasDurable(_ sequence: UInt64) { state.withLock { $0.durable.append(sequence) } }
        func failed(_ error: WALError) { state.withLock { $0.failures.append(error) } }

        /// Waits for `condition`. Returns false after a timeout.
        func wait(until condition: () -> Bool) -> Bool {
            (try? waitUntil("the writer's call", within: .seconds(60), condition)) != nil
        }
    }

    private func writer<IO: FileStorage>(
        _ wal: sending WAL<IO>, _ calls: Calls
    ) -> LogWriter<IO> {
        LogWriter(wal: wal, onDurable: calls.wasDurable, onFailure: calls.failed)
    }

    private func batch(_ i: UInt64, bytes: Int = 20) -> LogBatch {
        LogBatch(
            sequence: i, hardState: HardState(term: 1, vote: MemberID(1), commit: i - 1),
            entries: LogFixture.entries(i...i, term: 1, bytes: bytes))
    }

    @Test func savesInOrderAndStops() throws {
        let fixture = try LogFixture()
        let calls = Calls()
        let writer = writer(try fixture.create(), calls)
        // Two groups, because a group never spans segments.
        for i in 1...100 as ClosedRange<UInt64> { writer.submit(batch(i)) }
        #expect(calls.wait(until: { calls.durable.last == 100 }))
        for i in 101...200 as ClosedRange<UInt64> { writer.submit(batch(i)) }
        writer.stop()
        #expect(calls.durable.last == 200)
        #expect(calls.durable == calls.durable.sorted())
        #expect(calls.failures == [])
        #expect(writer.queuedBytes == 0)
        fixture.storage.crash(keeping: .nothing)
        let log = try fixture.read()
        #expect(log.entries == LogFixture.entries(1...200, term: 1, bytes: 20))
        #expect(log.hardState.commit == 199)
        #expect(log.report.endsWithMarker)
        let metrics = writer.metrics
        #expect(metrics.batchCount == 200 && metrics.entryCount == 200)
        #expect(metrics.groupCount == UInt64(calls.durable.count))
        #expect(metrics.syncCount == metrics.groupCount)
        #expect(metrics.syncDurations.count == metrics.syncCount)
        #expect(metrics.segmentCount > 0)
    }

    @Test func countsASegmentThatTheIdleMarkerBegins() throws {
        let fixture = try LogFixture()
        let writer = writer(try fixture.create(), Calls())
        defer { writer.stop() }
        writer.submit(batch(1, bytes: fixture.options.segmentBytes))
        try waitUntil("the second segment") { writer.metrics.segmentCount == 1 }
    }

    /// Everything that was reported durable survives a power failure.
    @Test(arguments: 0..<20 as Range<UInt64>)
    func reportsNothingTooEarly(seed: UInt64) throws {
        let fixture = try LogFixture(seed: seed)
        let calls = Calls()
        var random = SplitMix64(seed: seed)
        let nth = 5 + random.below(40)
        let wal = try fixture.create()
        fixture.storage.inject(StorageFault(nth: nth, .powerFailure))
        let writer = writer(wal, calls)
        for i in 1...300 as ClosedRange<UInt64> {
            writer.submit(batch(i, bytes: random.below(300)))
        }
        writer.stop()
        fixture.storage.removeFaults()
        fixture.storage.crash()
        let log = try fixture.recover().log
        #expect(log.lastIndex >= calls.durable.last ?? 0)
        #expect(
            log.entries.map(\.index)
                == Array(1...max(1, log.lastIndex)).filter { _ in
                    log.lastIndex > 0
                })
    }

    @Test func reportsAFailureOnce() throws {
        var fixture = try LogFixture()
        fixture.options.keepsReserve = false
        let calls = Calls()
        let wal = try fixture.create()
        fixture.storage.inject(StorageFault(.sync, .fail(EIO)))
        let writer = writer(wal, calls)
        for i in 1...50 as ClosedRange<UInt64> { writer.submit(batch(i)) }
        #expect(calls.wait { !calls.failures.isEmpty })
        let syncs = fixture.storage.callCount
        for i in 51...60 as ClosedRange<UInt64> { writer.submit(batch(i)) }
        writer.stop()
        #expect(calls.failures.count == 1)
        #expect(calls.durable == [])
        #expect(writer.queuedBytes == 0)
        #expect(fixture.storage.callCount == syncs)
        guard case .storage(let error)? = calls.failures.first?.code else {
            Issue.record("\(calls.failures)")
            return
        }
        #expect(error.operation == .sync && error.code == EIO)
    }

    @Test func unsyncedBatchesCostNoSync() throws {
        let fixture = try LogFixture()
        let calls = Calls()
        let writer = writer(try fixture.create(), calls)
        writer.submit(batch(1))
        #expect(calls.wait { calls.durable.last == 1 })
        let state = HardState(term: 1, vote: MemberID(1), commit: 1)
        writer.submit(LogBatch(sequence: 2, hardState: state, needsSync: false))
        #expect(calls.wait { calls.durable.last == 2 })
        #expect(writer.metrics.syncCount == 1)
        writer.stop()
        #expect(try fixture.read().hardState == state)
    }

    @Test func unsyncedBatchesNeedNoReport() throws {
        let fixture = try LogFixture()
        let calls = Calls()
        let writer = LogWriter(
            wal: try fixture.create(), reportsUnsyncedBatches: false, onDurable: calls.wasDurable,
            onFailure: calls.failed)
        writer.submit(batch(1))
        #expect(calls.wait { calls.durable.last == 1 })
        let state = HardState(term: 1, vote: MemberID(1), commit: 1)
        writer.submit(LogBatch(sequence: 2, hardState: state, needsSync: false))
        #expect(calls.wait { (try? fixture.read().hardState) == state })
        writer.submit(LogBatch(sequence: 3, entries: batch(2).entries))
        writer.stop()
        #expect(calls.durable == [1, 3])
    }

    /// The writer marks its last sync without new batches.
    @Test func marksWhenIdle() throws {
        let fixture = try LogFixture()
        let calls = Calls()
        let writer = writer(try fixture.create(), calls)
        writer.submit(batch(1))
        #expect(calls.wait { (try? fixture.read().report.endsWithMarker) == true })
        let count = fixture.storage.callCount
        writer.stop()
        #expect(fixture.storage.callCount > count)
    }

    @Test func savesSnapshotRecords() throws {
        let fixture = try LogFixture()
        let calls = Calls()
        let writer = writer(try fixture.create(), calls)
        for i in 1...5 as ClosedRange<UInt64> { writer.submit(batch(i)) }
        writer.submit(LogBatch(sequence: 6, snapshot: WALSnapshotRecord(index: 4, term: 1)))
        writer.stop()
        let log = try LogReader.read(
            LogFixture.directory, storage: fixture.storage,
            from: WALSnapshotRecord(index: 4, term: 1))
        #expect(log.entries.map(\.index) == [5])
    }

    /// Four threads submit batches to a real disk, over many segments.
    @Test func savesBatchesOfManyThreadsOnARealDisk() throws {
        let directory = try TemporaryDirectory()
        let options = {
            var options = WALOptions()
            options.segmentBytes = 1 << 18
            return options
        }()
        let calls = Calls()
        let wal = try WAL.create(
            in: directory.path, storage: PosixStorage(), metadata: LogFixture.ids,
            options: options)
        let writer = writer(wal, calls)
        let next = Mutex<UInt64>(1)
        DispatchQueue.concurrentPerform(iterations: 4) { _ in
            for _ in 0..<2500 {
                // A group never spans segments, so it must be smaller than one.
                let hasRoom = calls.wait { writer.queuedBytes < options.segmentBytes / 8 }
                guard hasRoom else { return }
                next.withLock { i in
                    writer.submit(self.batch(i, bytes: 100))
                    i += 1
                }
            }
        }
        writer.stop()
        #expect(calls.durable.last == 10_000)
        #expect(calls.failures == [])
        let metrics = writer.metrics
        #expect(metrics.entryCount == 10_000 && metrics.segmentCount >= 4)
        #expect(metrics.syncCount < 10_000)
        #expect(metrics.slowestSync >= metrics.lastSync)
        let log = try LogReader.read(directory.path, storage: PosixStorage())
        #expect(log.entries.map(\.index) == Array(1...10_000))
        let names = try PosixStorage().list(directory.path)
        #expect(names.allSatisfy { $0.hasSuffix(".wal") || $0.hasSuffix(".tmp") })
    }

    /// The log continues if it can make the segment in another way.
    @Test func preparationMayFail() throws {
        let fixture = try LogFixture(segmentBytes: 8192)
        let calls = Calls()
        let wal = try fixture.create()
        fixture.storage.inject(
            StorageFault(.preallocate, on: "0000000000000001.tmp", .fail(ENOSPC)))
        fixture.storage.inject(StorageFault(.write, on: "0000000000000002.tmp", .fail(EIO)))
        let writer = writer(wal, calls)
        for i in 1...100 as ClosedRange<UInt64> {
            writer.submit(batch(i, bytes: 400))
            #expect(calls.wait { calls.durable.last == i || !calls.failures.isEmpty })
        }
        writer.stop()
        // If the second fault hits the cut itself, the log fails and reports that.
        let last = calls.durable.last ?? 0
        #expect(last == 100 || calls.failures.count == 1)
        #expect(last > 8)
        fixture.storage.crash()
        #expect(try fixture.read().lastIndex >= last)
    }

    @Test func aBacklogKeepsNoBatchThatIsWritten() throws {
        let fixture = try LogFixture(seed: 1, segmentBytes: 64 << 20)
        let wal = try fixture.create()
        let calls = Calls()
        let mayWrite = Mutex(0)
        let syncCount = Atomic(0)
        fixture.storage.observeCalls(seed: 1) { call, _ in
            guard call.operation == .sync, call.path.hasSuffix(".wal") else { return }
            let number = syncCount.add(1, ordering: .relaxed).newValue
            _ = calls.wait { mayWrite.withLock { $0 >= number } }
        }
        let writer = writer(wal, calls)
        writer.submit(batch(1))
        #expect(calls.wait { syncCount.load(ordering: .relaxed) == 1 })
        for i in 2...25 as ClosedRange<UInt64> { writer.submit(batch(i, bytes: 1 << 20)) }
        mayWrite.withLock { $0 = 1 }
        #expect(calls.wait { syncCount.load(ordering: .relaxed) == 2 })
        #expect(writer.queue.withLock { $0.batches.count } <= 9)
        mayWrite.withLock { $0 = .max }
        writer.stop()
    }
}
