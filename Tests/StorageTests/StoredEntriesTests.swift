import Platform
import RaftModel
import StorageIO
import Testing

@testable import Storage

@Suite struct StoredEntriesTests {
    private func stored(
        _ fixture: LogFixture, from snapshot: WALSnapshotRecord = .none
    ) throws -> StoredEntries {
        let log = try LogReader.readWithTail(
            LogFixture.directory, storage: fixture.storage, from: snapshot, expecting: nil,
            keepsEntries: false
        ).log
        #expect(log.entries.isEmpty)
        return try #require(log.storedEntries)
    }

    private func stream(_ stored: StoredEntries, _ fixture: LogFixture) throws -> [Entry] {
        var entries: [Entry] = []
        try stored.read(from: fixture.storage) {
            entries.append(Entry(term: $0.term, index: $0.index, data: Array($0.data)))
        }
        return entries
    }

    /// The replacing entries can have the same term, as those of `--force-new-cluster` do.
    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func replacedEntriesAreSkipped(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let fixture = try LogFixture()
        let wal = try fixture.create()
        var (expected, term) = (LogContent(), UInt64(1))
        for round in 0..<60 {
            let replaced = random.chance(percent: 30) ? random.below(12) : 0
            let first = UInt64(max(0, expected.entries.count - replaced)) + 1
            if random.chance(percent: 20) { term += 1 }
            let entries = LogFixture.entries(
                first...first + UInt64(random.below(6)), term: term, bytes: 20 + round)
            try wal.append(hardState: nil, entries: entries)
            try wal.sync()
            expected.save(nil, entries)
        }
        #expect(wal.segmentCount > 2)
        #expect(try stream(stored(fixture), fixture) == expected.entries)
        for base in [random.pick(expected.entries), try #require(expected.entries.last)] {
            let snapshot = WALSnapshotRecord(index: base.index, term: base.term)
            let whole = try LogReader.read(
                LogFixture.directory, storage: fixture.storage, from: snapshot)
            #expect(try stream(stored(fixture, from: snapshot), fixture) == whole.entries)
        }
    }

    @Test func damageAfterTheFirstReadingIsFound() throws {
        let fixture = try LogFixture()
        let wal = try fixture.create()
        try wal.append(hardState: nil, entries: LogFixture.entries(1...20, term: 1))
        try wal.sync()
        let stored = try stored(fixture)
        fixture.storage.flipBit(0, ofByte: 500, in: "\(LogFixture.directory)/\(wal.segment)")
        #expect(throws: WALError.self) { try stream(stored, fixture) }
    }
}
