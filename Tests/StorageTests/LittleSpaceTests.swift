import Foundation
import RaftModel
@testable import Storage
import StorageIO
import TestSupport
import TestTraits
import Testing

/// Logs on disks without space for segments of full size.
@Suite struct LittleSpaceTests {
    private typealias Harness = LogWriterSegmentTests.Harness

    private static let fullBytes = 64_000_000

    /// Free bytes, and the sizes of a segment and a reserve for them.
    private static let sizes: [(free: Int?, segment: Int?, reserve: Int?)] = [
        (nil, 64_000_000, 64_000_000),
        (1 << 40, 64_000_000, 64_000_000),
        (100 << 20, 10 << 20, 3_276_800),
        (4 << 20, 417_792, 128 << 10),
        (1_100_000, 106_496, nil),
        (1 << 20, nil, nil),
        (0, nil, nil),
    ]

    @Test func sizesFollowTheFreeSpace() {
        for (free, segment, reserve) in Self.sizes {
            #expect(SegmentSize.segment(Self.fullBytes).bytes(free: free) == segment)
            #expect(SegmentSize.reserve(Self.fullBytes).bytes(free: free) == reserve)
        }
    }

    @Test func extendsAFileOnlyToItsShare() {
        let size = SegmentSize.segment(Self.fullBytes)
        #expect(size.extended(5000, used: 5000, free: nil) == Self.fullBytes)
        #expect(size.extended(5000, used: 5000, free: 0) == 5000)
        #expect(size.extended(5000, used: 5000, free: 1 << 20) == 5000 + 48_576)
        #expect(size.extended(5000, used: 5000, free: 4 << 20) == 5000 + 315_392)
        #expect(size.extended(80_000_000, used: 0, free: 1 << 40) == 80_000_000)
        // It has its share of the disk already.
        #expect(size.extended(10 << 20, used: 0, free: 90 << 20) == 10 << 20)
    }

    private func fixture(freeBytes: Int) throws -> LogFixture {
        var fixture = try LogFixture(segmentBytes: 1 << 20)
        fixture.options.retryAfter = .milliseconds(2)
        fixture.options.writesZerosAhead = false
        fixture.storage.capacityBytes = freeBytes
        return fixture
    }

    /// The log can fill most of the disk, and continues after a little space was freed.
    @Test func writesUntilTheDiskIsFull() throws {
        let fixture = try fixture(freeBytes: 1 << 20)
        let harness = Harness(try fixture.create())
        #expect(harness.submit(bytes: 8000) { !harness.isFull })
        #expect(harness.durable * 8000 > 700 << 10, "\(harness.durable)")
        #expect(harness.outOfSpaceCount == 1 && harness.calls.failures == [])
        fixture.storage.capacityBytes = (1 << 20) + (256 << 10)
        #expect(harness.calls.wait { !harness.isFull })
        let durable = harness.durable
        #expect(harness.submit(bytes: 8000) { harness.durable < durable + 5 })
        harness.writer.stop()
        #expect(harness.calls.failures == [])
        #expect(try fixture.read().lastIndex == harness.submitted)
    }

    /// On a full disk `--max-wals` does not keep released segments.
    @Test func removesReleasedSegmentsAtOnce() throws {
        let fixture = try fixture(freeBytes: 1 << 20)
        let harness = Harness(try fixture.create())
        let (directory, storage) = (LogFixture.directory, fixture.storage)
        func segments() -> Int {
            ((try? storage.list(directory)) ?? []).count { $0.hasSuffix(".wal") }
        }
        #expect(harness.submit(bytes: 8000) { segments() < 4 })
        harness.writer.release(through: harness.durable)
        #expect(harness.calls.wait { segments() == 1 })
        #expect(harness.writer.metrics.recycledCount == 0)
        harness.writer.stop()
    }

    /// A log starts on a full disk, and can fill its present segment.
    @Test func startsOnAFullDisk() throws {
        let fixture = try fixture(freeBytes: 4 << 20)
        let wal = try fixture.create()
        try wal.append(hardState: nil, entries: LogFixture.entries(1...3, term: 1))
        try wal.close()
        fixture.storage.killProcess()
        fixture.storage.capacityBytes = fixture.storage.usedBytes
        let (again, log) = try fixture.recover()
        #expect(log.lastIndex == 3)
        try again.append(hardState: nil, entries: LogFixture.entries(4...4, term: 1, bytes: 900))
        try again.sync()
        #expect(try fixture.read().lastIndex == 4)
    }

    /// Another file takes half of a small volume, and is emptied when the log is full.
    @Test(.long, .mountsDisks, .serialized, arguments: SmallDisk.Kind.allCases)
    func realSmallDiskIsWritableAfterSpaceIsFreed(_ kind: SmallDisk.Kind) throws {
        let disk = try #require(SmallDisk.mount(kind, in: try TemporaryDirectory(), megabytes: 32))
        defer { disk.unmount() }
        let storage = PosixStorage()
        let other = try storage.open("\(disk.path)/other", for: .creating)
        // btrfs counts an allocation only after its next commit.
        let free = try #require(storage.freeBytes(in: disk.path)) - (16 << 20)
        try other.preallocate(sizeBytes: 16 << 20)
        var options = WALOptions()
        options.retryAfter = .milliseconds(5)
        try storage.createDirectory("\(disk.path)/wal")
        let harness = Harness(
            try WAL.create(
                in: "\(disk.path)/wal", storage: storage, metadata: LogFixture.ids,
                options: options))
        #expect(harness.submit(bytes: 60_000) { !harness.isFull })
        #expect(Int(harness.durable) * 60_000 > free * 2 / 3, "\(harness.durable), \(free) free")
        for _ in 0..<100 { harness.submit(bytes: 60_000) }
        #expect(harness.calls.wait { harness.reportsAlternate(lasts: true) })
        try other.truncate(sizeBytes: 0)
        #expect(harness.calls.wait { harness.durable == harness.submitted })
        #expect(harness.calls.wait { !harness.isFull })
        harness.writer.stop()
        #expect(harness.calls.failures == [])
        let log = try LogReader.read("\(disk.path)/wal", storage: storage)
        #expect(log.entries == LogFixture.entries(1...harness.submitted, term: 1, bytes: 60_000))
    }
}
