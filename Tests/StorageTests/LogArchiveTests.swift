import Foundation
import Platform
import RaftModel
import StorageIO
import TestSupport
import Testing

@testable import Storage

@Suite struct LogArchiveTests {
    typealias Harness = LogWriterSegmentTests.Harness<SimulatedStorage>

    static let directory = "/a/archive"

    private func fixture(seed: UInt64 = 1) throws -> LogFixture {
        var fixture = try LogFixture(seed: seed, segmentBytes: 8192)
        fixture.options.segmentFilesMax = 1
        fixture.options.segmentArchive = Self.directory
        fixture.options.archiveRetryAfter = .milliseconds(2)
        return fixture
    }

    private func archive(_ fixture: LogFixture) -> LogArchive<SimulatedStorage> {
        LogArchive(Self.directory, storage: fixture.storage)
    }

    private func whole(_ fixture: LogFixture) throws -> RecoveredLog {
        let storage = ArchivedLog(
            LogFixture.directory, archive: Self.directory, storage: fixture.storage)
        return try LogReader.read(LogFixture.directory, storage: storage)
    }

    /// Archive and log together have all entries.
    @Test func archiveAndLogCompleteEachOther() throws {
        let fixture = try fixture()
        let harness = Harness(try fixture.create())
        let writer = harness.writer
        #expect(harness.submit { writer.metrics.segmentCount < 9 })
        writer.release(through: harness.durable)
        #expect(
            harness.calls.wait { writer.metrics.removedCount + writer.metrics.recycledCount == 9 })
        #expect(harness.submit { writer.metrics.segmentCount < 12 })
        #expect(harness.calls.wait { writer.metrics.archivedCount == 12 })
        writer.stop()
        #expect(harness.calls.failures == [])
        #expect(throws: WALError.self) { try fixture.read() }
        #expect(try archive(fixture).segments().map(\.sequence) == Array(0..<12))
        let log = try whole(fixture)
        #expect(
            log.entries == LogFixture.entries(1...harness.submitted, term: 1, bytes: 700))
        #expect(log.report.segmentCount == 13 && log.report.cut == nil)
        var count = 0
        let summary = try LogScan.run(
            LogFixture.directory,
            storage: ArchivedLog(
                LogFixture.directory, archive: Self.directory, storage: fixture.storage)
        ) { record in
            count += 1
            return record.isIntact
        }
        #expect(summary.damage == [] && count == log.report.recordCount)
        let events = harness.count { if case .segmentArchived = $0 { true } else { false } }
        #expect(events == 12)
    }

    /// The archive alone has everything up to its last segment.
    @Test func archiveAloneIsReadable() throws {
        let fixture = try fixture()
        let harness = Harness(try fixture.create())
        #expect(harness.submit { harness.writer.metrics.segmentCount < 4 })
        #expect(harness.calls.wait { harness.writer.metrics.archivedCount == 4 })
        harness.writer.stop()
        let storage = ArchivedLog("/gone", archive: Self.directory, storage: fixture.storage)
        let log = try LogReader.read("/gone", storage: storage)
        #expect(log.report.segmentCount == 4)
        #expect(
            log.entries == LogFixture.entries(1...log.lastIndex, term: 1, bytes: 700))
    }

    /// No segment is released before it is archived, even if power fails.
    @Test(arguments: 0..<60 as Range<UInt64>)
    func powerFailureLosesNoUnarchivedSegment(seed: UInt64) throws {
        let fixture = try fixture(seed: seed)
        var random = SplitMix64(seed: seed)
        let wal = try fixture.create()
        fixture.storage.inject(StorageFault(nth: 20 + random.below(250), .powerFailure))
        let harness = Harness(wal)
        for i in 0..<120 where harness.calls.failures.isEmpty {
            harness.submit(bytes: random.below(900))
            if i % 10 == 9 { harness.writer.release(through: harness.durable) }
        }
        harness.writer.stop()
        let durable = harness.durable
        fixture.storage.removeFaults()
        fixture.storage.crash()
        let log = try whole(fixture)
        #expect(log.lastIndex >= durable, "seed \(seed)")
        #expect(log.entries.map(\.index) == Array((0...log.lastIndex).dropFirst()))
        // The next run continues, whatever partial files there are.
        let base = try #require(
            try fixture.storage.list(LogFixture.directory).compactMap(WALSegmentName.init).first)
        let term = base.firstIndex == 0 ? 0 : 1 as UInt64
        let again = try fixture.recover(
            from: WALSnapshotRecord(index: base.firstIndex, term: term)
        ).wal
        while let job = again.takeArchiving() {
            let result = job.run()
            #expect((try? result.get()) != nil, "seed \(seed)")
            again.archived(result, by: job)
        }
        #expect(try whole(fixture).lastIndex == log.lastIndex)
    }

    private func closedLog(_ fixture: LogFixture) throws -> WAL<SimulatedStorage> {
        let wal = try fixture.create()
        while wal.segment.sequence < 20 {
            let index = wal.lastIndex + 1
            try wal.append(
                hardState: nil, entries: LogFixture.entries(index...index, term: 1, bytes: 900))
            try wal.sync()
        }
        return wal
    }

    @Test func archivedSegmentsAreNotRewritten() throws {
        let fixture = try fixture()
        let wal = try closedLog(fixture)
        let archive = archive(fixture)
        let size = try archive.add(wal.closed[0], from: LogFixture.directory)
        let path = archive.path(of: wal.closed[0])
        fixture.storage.trace = []
        #expect(try archive.add(wal.closed[0], from: LogFixture.directory) == size)
        let calls = Set(fixture.storage.trace?.map(\.operation) ?? [])
        #expect(calls.isDisjoint(with: [.write, .rename, .remove, .truncate]))
        // A damaged segment is replaced.
        let good = fixture.storage.contents(of: path)
        for broken in [Array(good.dropLast(3)), good + [1], [], good.map { $0 ^ 1 }] {
            fixture.storage.replaceContents(of: path, with: broken)
            #expect(try archive.add(wal.closed[0], from: LogFixture.directory) == size)
            #expect(fixture.storage.contents(of: path) == good)
        }
        // Another log's segment is not.
        let other = try archive.add(wal.closed[1], from: LogFixture.directory)
        #expect(other > 0)
        let foreign = fixture.storage.contents(of: archive.path(of: wal.closed[1]))
        fixture.storage.replaceContents(of: path, with: foreign)
        let error = #expect(throws: ArchiveError.self) {
            try archive.add(wal.closed[0], from: LogFixture.directory)
        }
        #expect(error?.code == .anotherLogs && error?.description.contains(path) == true)
        #expect(fixture.storage.contents(of: path) == foreign)
    }

    /// Segments that cannot be archived are kept up to a limit.
    @Test func unarchivedSegmentsAreKept() throws {
        let fixture = try fixture()
        let wal = try closedLog(fixture)
        wal.release(through: wal.lastIndex)
        fixture.storage.inject(StorageFault(.write, on: "/a/", repeats: true, .fail(ENOSPC)))
        let job = try #require(wal.takeArchiving())
        let result = job.run()
        wal.archived(result, by: job)
        guard case .failure(let error) = result else {
            Issue.record("archived on a full disk")
            return
        }
        #expect(
            error.code
                == .storage(
                    StorageError(
                        .write, "\(archive(fixture).path(of: job.segment)).tmp", code: ENOSPC)))
        if let release = wal.nextRelease() { wal.released(release.run()) }
        #expect(wal.closed.count == 16 && wal.closed.first?.sequence == 4)
        // No partial files take space.
        #expect(try fixture.storage.list(Self.directory) == [])
        fixture.storage.removeFaults()
        while let job = wal.takeArchiving() { wal.archived(job.run(), by: job) }
        if let release = wal.nextRelease() { wal.released(release.run()) }
        #expect(wal.closed == [])
        #expect(try archive(fixture).segments().map(\.sequence) == Array(4..<20))
    }

    /// The writer reports the failure, continues, and tries again.
    @Test func reportsFailuresAndRetries() throws {
        let fixture = try fixture()
        let wal = try fixture.create()
        fixture.storage.inject(StorageFault(.open, on: "/a/", repeats: true, .fail(EACCES)))
        let harness = Harness(wal)
        #expect(harness.submit { harness.writer.metrics.archiveFailureCount < 3 })
        harness.writer.release(through: harness.durable)
        #expect(harness.submit { harness.writer.metrics.archiveFailureCount < 6 })
        let denied = harness.reported.contains { event in
            guard case .archiveFailed(let text) = event else { return false }
            return text.contains("/a/archive/0000000000000000-0000000000000000.wal.lz4.tmp")
                && text.contains("EACCES")
        }
        #expect(denied && harness.calls.failures == [])
        fixture.storage.removeFaults()
        #expect(
            harness.calls.wait {
                harness.writer.metrics.archivedCount == harness.writer.metrics.segmentCount
            })
        harness.writer.stop()
        #expect(harness.calls.failures == [])
        #expect(try whole(fixture).lastIndex >= harness.durable)
    }

    /// The writer reports each segment that is released without being archived.
    @Test func reportsUnarchivedSegments() throws {
        let fixture = try fixture()
        let wal = try fixture.create()
        fixture.storage.inject(StorageFault(.open, on: "/a/", repeats: true, .fail(EACCES)))
        let harness = Harness(wal)
        #expect(harness.submit { harness.writer.metrics.segmentCount < 20 })
        harness.writer.release(through: harness.durable)
        let givenUp = {
            harness.count { event in
                guard case .archiveFailed(let text) = event else { return false }
                return text.contains("was released and is not in /a/archive")
            }
        }
        #expect(harness.calls.wait { givenUp() == 4 })
        harness.writer.stop()
        #expect(givenUp() == 4)
    }

    /// A flipped bit in an archived segment is never read as data.
    @Test func damageIsDetected() throws {
        let fixture = try fixture()
        let wal = try closedLog(fixture)
        let archive = archive(fixture)
        for segment in wal.closed { _ = try archive.add(segment, from: LogFixture.directory) }
        let path = archive.path(of: wal.closed[3])
        for segment in wal.closed {
            try fixture.storage.remove("\(LogFixture.directory)/\(segment)")
        }
        let good = fixture.storage.contents(of: path)
        let log = try whole(fixture)
        for byte in stride(from: 0, to: good.count, by: 3) {
            fixture.storage.flipBit(byte % 8, ofByte: byte, in: path)
            if let read = try? whole(fixture) { #expect(read.entries == log.entries) }
            fixture.storage.replaceContents(of: path, with: good)
        }
        fixture.storage.flipBit(1, ofByte: good.count / 2, in: path)
        let error = #expect(throws: WALError.self) { try whole(fixture) }
        #expect(error?.description.contains(path) == true)
        // The advice fits damage, not a failing disk.
        #expect(error?.description.contains("lz4 -t") == true)
        #expect(error?.description.contains("restart kvd") == false)
    }

    /// The `lz4` tool restores the segment.
    @Test(.enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/lz4"), "no lz4"))
    func lz4ToolRestoresASegment() throws {
        let tool = "/usr/bin/lz4"
        let directory = try TemporaryDirectory()
        let storage = PosixStorage()
        try storage.createDirectory("\(directory.path)/wal")
        var options = WALOptions()
        options.segmentBytes = 1 << 20
        let wal = try WAL.create(
            in: "\(directory.path)/wal", storage: storage, metadata: LogFixture.ids,
            options: options)
        while wal.segment.sequence < 1 {
            let index = wal.lastIndex + 1
            try wal.append(
                hardState: nil, entries: LogFixture.entries(index...index, term: 1, bytes: 9000))
            try wal.write()
        }
        let archive = LogArchive("\(directory.path)/deep/er", storage: storage)
        let size = try archive.add(wal.closed[0], from: "\(directory.path)/wal")
        let path = archive.path(of: wal.closed[0])
        try Invocation([tool, "-d", "-q", path, "\(directory.path)/out"]).output()
        let out = try storage.open("\(directory.path)/out", for: .reading).readAll()
        let segment = try storage.open(
            "\(directory.path)/wal/\(wal.closed[0])", for: .reading
        ).readAll()
        #expect(out == segment)
        #expect(size < segment.count / 4)
    }
}
