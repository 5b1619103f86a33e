import Glibc
import RaftModel
import StorageIO
import TestSupport
import TestTraits
import Testing

@testable import Storage

/// A full disk on which even a write over existing blocks fails.
@Suite struct CopyOnWriteTests {
    private let noSpace = StorageFault(.write, repeats: true, .fail(ENOSPC))
    private let entries = LogFixture.entries(1...3, term: 1, bytes: 700)

    private func makeReserve<IO>(_ wal: WAL<IO>) throws {
        let job = wal.nextReserve()
        wal.reserveMade(try job?.run() != nil)
    }

    @Test func aDataDirOpensWithoutSpace() throws {
        let storage = SimulatedStorage(seed: 1)
        _ = try DataDirectory.open("/m", storage: storage)
        storage.inject(noSpace)
        storage.inject(StorageFault(.open, on: ".touch", repeats: true, .fail(ENOSPC)))
        let directory = try DataDirectory.open("/m", storage: storage)
        #expect(throws: DataDirectoryError.self) { try DataDirectory.open("/m", storage: storage) }
        withExtendedLifetime(directory) {}
    }

    /// After a failed sync, the page cache has entries that the device may lack.
    @Test(arguments: [false, true], 0..<8 as Range<UInt64>)
    func aRecoveryWithoutSpaceReturnsOnlyDurableEntries(syncFails: Bool, seed: UInt64) throws {
        let fixture = try LogFixture(seed: seed, segmentBytes: 8192)
        let wal = try fixture.create()
        try wal.append(hardState: nil, entries: entries)
        try wal.write()
        if syncFails {
            fixture.storage.inject(StorageFault(.sync, .fail(ENOSPC)))
            #expect(throws: WALError.self) { try wal.sync() }
        }
        fixture.storage.killProcess()
        fixture.storage.inject(noSpace)
        guard let log = try? fixture.recover().log else { return #expect(syncFails) }
        #expect(log.entries == entries)
        fixture.storage.crash()
        #expect(try fixture.read().entries == entries)
    }

    @Test func aTornWriteIsClearedBeforeTheNextBatch() throws {
        let fixture = try LogFixture(segmentBytes: 16384)
        let path = "\(LogFixture.directory)/\(try fixture.create().segment)"
        try fixture.storage.open(path, for: .updating).write([1, 2, 3], at: 9000)
        fixture.storage.killProcess()
        fixture.storage.inject(noSpace)
        let wal = try fixture.recover().wal
        #expect(wal.uncleared != nil)
        wal.waitForSpace = {
            fixture.storage.removeFaults()
            return true
        }
        try wal.append(hardState: nil, entries: entries)
        fixture.storage.crash()
        #expect(fixture.storage.contents(of: path)[9002] == 0)
    }

    @Test func theReserveLendsOnePieceAndGetsItBack() throws {
        var fixture = try LogFixture(segmentBytes: 2 << 20)
        fixture.options.writesZerosAhead = false
        let (wal, storage) = (try fixture.create(), fixture.storage)
        func reserveBytes() -> Int { storage.contents(of: "/d/wal/reserve.tmp").count }
        try makeReserve(wal)
        wal.waitForSpace = { false }
        storage.capacityBytes = 4 << 20
        storage.inject(StorageFault(.write, .fail(ENOSPC)))
        try wal.append(hardState: nil, entries: entries)
        try wal.sync()
        _ = wal.nextReserve()
        #expect(reserveBytes() == 1 << 20 && !wal.hasRoom)
        storage.capacityBytes = 5 << 20
        _ = wal.nextReserve()
        #expect(reserveBytes() == 2 << 20 && wal.hasRoom)
    }

    /// The log's thread starts jobs while it waits, and a new reserve would take the same name.
    @Test(arguments: [StorageOperation.write, .rename])
    func noReserveIsMadeWhileTheOldOneBecomesASegment(_ waiting: StorageOperation) throws {
        let fixture = try LogFixture()
        let (wal, storage) = (try fixture.create(), fixture.storage)
        try makeReserve(wal)
        storage.inject(StorageFault(.preallocate, on: ".tmp", repeats: true, .fail(ENOSPC)))
        storage.inject(StorageFault(waiting, on: "reserve.tmp", .fail(ENOSPC)))
        var waitCount = 0
        wal.waitForSpace = { [unowned wal] in
            waitCount += 1
            try? makeReserve(wal)
            return true
        }
        try wal.cut()
        try wal.append(hardState: nil, entries: entries)
        try wal.sync()
        #expect(waitCount == 1 && wal.nextReserve() != nil)
        storage.crash()
        #expect(try fixture.read().entries == entries)
    }

    @Test func aVoteWaitsForSpaceAndLeavesTheOtherSlotAlone() throws {
        let fixture = try LogFixture()
        let (wal, storage) = (try fixture.create(), fixture.storage)
        var record = try VoteRecord.open("/d/vote", storage: storage, member: MemberID(1))
        try record.store(term: 1, vote: MemberID(1))
        let slot = storage.contents(of: "/d/vote").suffix(4096)
        wal.waitForSpace = { true }
        storage.inject(StorageFault(.write, on: "vote", .fail(ENOSPC)))
        let state = HardState(term: 2, vote: MemberID(2), commit: 0)
        _ = try GroupCommit(wal, record)
            .commit([LogBatch(sequence: 1, hardState: state, entries: [])])
        #expect(try VoteRecord.look(at: "/d/vote", storage: storage)?.term == 2)
        #expect(storage.contents(of: "/d/vote").suffix(4096) == slot)
    }

    @Test func theEndOfASegmentWaitsForSpace() throws {
        let fixture = try LogFixture()
        let wal = try fixture.create()
        wal.waitForSpace = { true }
        fixture.storage.inject(StorageFault(.truncate, .fail(ENOSPC)))
        try wal.cut()
        #expect(wal.segment.sequence == 1)
    }

    @Test(.long, .mountsDisks, .serialized, arguments: [SmallDisk.Kind.ext4, .xfs, .btrfs])
    func aSegmentIsReusedUnlessACopySharesItsBlocks(_ kind: SmallDisk.Kind) throws {
        let folder = try TemporaryDirectory()
        let disk = try #require(SmallDisk.mount(kind, in: folder))
        defer { disk.unmount() }
        func prepare(
            _ source: SegmentPreparation<PosixStorage>.Source
        ) throws -> PreparedSegment<PosixStorage> {
            try SegmentPreparation(
                storage: PosixStorage(), path: "\(disk.path)/1.tmp", size: .segment(1 << 20),
                source: source
            ).run()
        }
        let file = try prepare(.fresh(writesZeros: true)).file
        #expect(!file.copiesOnWrite && file.isOnDevice(5..<70_000))
        #expect(try prepare(.recycled).oldDataEnd == 1 << 20)
        try disk.shareBlocks(of: file.path)
        #expect(file.copiesOnWrite == (kind != .ext4))
        let next = try prepare(.recycled)
        #expect(!next.file.copiesOnWrite && next.oldDataEnd == (kind == .ext4 ? 1 << 20 : 0))
    }
}
