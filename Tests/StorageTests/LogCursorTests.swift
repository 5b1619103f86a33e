import RaftModel
@testable import Storage
import StorageIO
import Testing

@Suite struct LogCursorTests {
    private typealias Cursor = LogCursor<SimulatedStorage>

    private let fixture: LogFixture
    private let wal: WAL<SimulatedStorage>
    private var cursor: Cursor

    init() throws {
        fixture = try LogFixture()
        wal = try fixture.create()
        cursor = Cursor(LogFixture.directory, storage: fixture.storage)
    }

    @discardableResult
    private func save(_ indices: ClosedRange<UInt64>, term: UInt64, bytes: Int = 100) throws
        -> [Entry]
    {
        let entries = LogFixture.entries(indices, term: term, bytes: bytes)
        for start in stride(from: 0, to: entries.count, by: 5) {
            try wal.append(hardState: nil, entries: Array(entries[start...].prefix(5)))
            try wal.sync()
        }
        return entries
    }

    /// Reads in several steps.
    private mutating func read(
        _ indices: ClosedRange<UInt64>, lastTerm: UInt64
    ) -> Result<[Entry], LogCursorError> {
        var all: [Entry] = []
        while all.count < indices.count {
            let rest = indices.lowerBound + UInt64(all.count)...indices.upperBound
            do throws(LogCursorError) {
                all += try cursor.read(.init(rest, lastTerm: lastTerm, bytesMax: 1500)).entries
            } catch {
                return .failure(error)
            }
        }
        return .success(all)
    }

    private mutating func pass(_ indices: ClosedRange<UInt64>, lastTerm: UInt64) throws -> [Entry] {
        var pass = try cursor.pass(.init(indices, lastTerm: lastTerm, bytesMax: .max))
        var all: [Entry] = []
        while !pass.isAtEnd { try cursor.advance(&pass) { all.append($0.entry) } }
        return all
    }

    private mutating func renewCursor() {
        cursor = Cursor(LogFixture.directory, storage: fixture.storage)
    }

    /// Later records replace entries, also with the same term, as `--force-new-cluster` does.
    @Test(arguments: 0..<30 as Range<UInt64>)
    mutating func readsWhatAStartWouldFind(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var (model, term, commit): (LogContent, UInt64, Int) = (LogContent(), 1, 0)
        for _ in 0..<25 {
            let kept = commit + random.below(model.entries.count - commit + 1)
            term += UInt64(random.below(2))
            let indices = UInt64(kept + 1)...UInt64(kept + 1 + random.below(40))
            model.save(nil, try save(indices, term: term, bytes: random.below(200)))
            commit += random.below(model.entries.count - commit + 1)
            guard commit > 0 else { continue }
            let first = 1 + random.below(commit)
            let (indices2, lastTerm) = (
                UInt64(first)...UInt64(commit), model.entries[commit - 1].term
            )
            if random.coin() {
                let found = try pass(indices2, lastTerm: lastTerm)
                #expect(found == Array(model.entries[first - 1..<commit]))
            }
            #expect(
                read(indices2, lastTerm: lastTerm)
                    == .success(Array(model.entries[first - 1..<commit])))
            let previous = try cursor.read(.init(indices2, lastTerm: lastTerm, bytesMax: 1))
            #expect(previous.previousTerm == (first > 1 ? model.entries[first - 2].term : 0))
        }
    }

    @Test mutating func entriesBeforeALeadersSnapshotAreGone() throws {
        try save(1...20, term: 1)
        try wal.append(WALSnapshotRecord(index: 15, term: 2))
        let later = try save(16...30, term: 2)
        #expect(read(10...30, lastTerm: 2) == .failure(.gone))
        renewCursor()
        #expect(read(16...30, lastTerm: 2) == .success(later))
    }

    @Test mutating func anOwnSnapshotChangesNothing() throws {
        var entries = try save(1...20, term: 1)
        try wal.append(WALSnapshotRecord(index: 15, term: 1))
        entries += try save(21...30, term: 1)
        #expect(read(1...30, lastTerm: 1) == .success(entries))
    }

    @Test mutating func releasedSegmentsAreGoneAlsoInTheMiddleOfAFeed() throws {
        try save(1...400, term: 1)
        _ = try cursor.read(.init(1...400, lastTerm: 1, bytesMax: 1))
        wal.release(through: 400)
        wal.released(try #require(wal.nextRelease()).run())
        #expect(read(2...400, lastTerm: 1) == .failure(.gone))
        renewCursor()
        #expect(read(2...400, lastTerm: 1) == .failure(.gone))
    }

    @Test mutating func aLogAboveTheLimitIsRefused() throws {
        try save(1...100, term: 1)
        var request = Cursor.Request(1...100, lastTerm: 1, bytesMax: 1)
        request.limit = (50, 5000)
        #expect(throws: LogCursorError.tooLong) { try cursor.read(request) }
        renewCursor()
        request.indices = 21...100
        #expect(try cursor.read(request).entries.map(\.index) == [21])
    }

    /// The damage can hit the records that replace others, before or after the first read.
    @Test(arguments: 0..<200 as Range<UInt64>)
    mutating func damageNeverYieldsWrongEntries(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let entries = try save(1...50, term: 1)[..<20] + save(21...70, term: 2)
        if random.coin() { _ = try cursor.read(.init(1...70, lastTerm: 2, bytesMax: 1)) }
        let name = random.pick(try fixture.storage.list(LogFixture.directory))
        let path = "\(LogFixture.directory)/\(name)"
        var bytes = fixture.storage.contents(of: path)
        let offset = random.below(bytes.count)
        switch random.below(4) {
        case 0: fixture.storage.loseFile(path)
        case 1:
            for i in offset..<bytes.count { bytes[i] = 0 }
            fixture.storage.replaceContents(of: path, with: bytes)
        default: fixture.storage.flipBit(random.below(8), ofByte: offset, in: path)
        }
        guard case .success(let found) = read(1...70, lastTerm: 2) else { return }
        #expect(found == Array(entries))
    }

    @Test(arguments: [100_000, 1_200_000])
    mutating func aLargeBatchIsVerifiedButNotHeld(entryBytes: Int) throws {
        let indices = 1...UInt64(4_000_000 / entryBytes)
        let entries = LogFixture.entries(indices, term: 1, bytes: entryBytes)
        try wal.append(hardState: nil, entries: entries)
        try wal.sync()
        let isComplete = try pass(indices, lastTerm: 1) == entries
        #expect(isComplete)

        let first = Cursor.Request(indices, lastTerm: 1, bytesMax: 1)
        var pass = try cursor.pass(first)
        try cursor.advance(&pass) { _ in }
        let window = try #require(pass.open).scanner.window
        #expect(try window.bytes(at: 0, wanted: 1).count < 1_500_000)

        fixture.storage.flipBit(0, ofByte: 3_000_000, in: window.file.path)
        #expect(throws: LogCursorError.self) { try cursor.read(first) }
    }

    @Test mutating func damageIsNamed() throws {
        try save(1...100, term: 1)
        let path = "\(LogFixture.directory)/\(WALSegmentName(sequence: 0, firstIndex: 0))"
        fixture.storage.flipBit(0, ofByte: 1000, in: path)
        guard case .failure(.damaged(let text)) = read(1...100, lastTerm: 1) else {
            Issue.record("the damage was not found")
            return
        }
        #expect(text.hasPrefix(path))
    }
}
