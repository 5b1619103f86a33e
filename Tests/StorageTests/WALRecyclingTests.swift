import Platform
import RaftModel
@testable import Storage
import StorageIO
import TestTraits
import Testing

/// Released files become new segments. Their old data are never read again.
@Suite struct WALRecyclingTests {
    typealias Log = WAL<SimulatedStorage>

    /// Returns a log whose present segment is a recycled file with little new data.
    private func recycled(
        seed: UInt64 = 1, segmentBytes: Int = 1 << 16
    ) throws -> (fixture: LogFixture, wal: Log) {
        var fixture = try LogFixture(seed: seed, segmentBytes: segmentBytes)
        fixture.options.segmentFilesMax = 1
        let wal = try fixture.create()
        while wal.segment.sequence < 3 {
            if wal.segment.sequence == 2, let job = wal.nextPreparation() {
                wal.prepared(try job.run(), by: job)
            }
            try add(1, to: wal, bytes: 900)
            wal.release(through: wal.lastIndex)
            if let job = wal.nextRelease() { wal.released(job.run()) }
        }
        return (fixture, wal)
    }

    private func add(_ count: UInt64, to wal: Log, bytes: Int = 100) throws {
        for _ in 0..<count {
            let index = wal.lastIndex + 1
            try wal.append(
                hardState: nil, entries: LogFixture.entries(index...index, term: 1, bytes: bytes))
            try wal.sync()
        }
    }

    private func path(_ wal: Log) -> String { "\(LogFixture.directory)/\(wal.segment)" }

    private func start(_ wal: Log) -> WALSnapshotRecord {
        WALSnapshotRecord(index: wal.segment.firstIndex, term: 1)
    }

    /// Writes until a batch ends with its page, so that no zeros follow.
    private func fillPage(_ wal: Log) throws {
        let page = WALFormat.pageBytes
        // A frame's overhead varies with the length of its crc.
        var overhead = 30
        for _ in 0..<12 {
            if wal.writtenBytes % page == 0 { return }
            let index = wal.lastIndex + 1
            try wal.append(
                hardState: nil, entries: LogFixture.entries(index...index, term: 1, bytes: 1))
            let used = (wal.writtenBytes + wal.bufferedBytes) % page
            let size = page - used - overhead + (used + overhead + 200 > page ? page : 0)
            try wal.append(
                hardState: nil,
                entries: LogFixture.entries(index + 1...index + 1, term: 1, bytes: size))
            try wal.sync()
            let missed = (wal.writtenBytes + page / 2) % page - page / 2
            overhead += missed
        }
        Issue.record("no batch ended with its page")
    }

    private func put(
        _ bytes: [UInt8], at offset: Int, of path: String, on storage: SimulatedStorage
    ) {
        var all = storage.contents(of: path)
        all.replaceSubrange(offset..<(offset + bytes.count), with: bytes)
        storage.replaceContents(of: path, with: all)
    }

    /// Encodes a batch of one entry for a segment with this number.
    private func batch(
        sequence: UInt64, offset: Int, rolling: CRC32C, index: UInt64
    ) -> [UInt8] {
        var buffer = BatchBuffer(rolling: rolling)
        buffer.begin(
            WALMarker(sequence: sequence, offset: UInt64(offset), durable: UInt64(offset)))
        buffer.add(LogFixture.entries(index...index, term: 1))
        buffer.seal()
        return Array(buffer.bytes)
    }

    @Test func reusesReleasedFiles() throws {
        let (fixture, wal) = try recycled()
        let bytes = fixture.storage.contents(of: path(wal))
        #expect(bytes.count == fixture.options.segmentBytes)
        // Old data follow the new ones, and the head has their end.
        #expect(bytes[(1 << 15)...].contains { $0 != 0 })
        let records = try LogReader.readWithTail(
            LogFixture.directory, storage: fixture.storage, from: start(wal), expecting: nil)
        #expect(records.log.report.cut == nil && records.log.lastIndex == wal.lastIndex)
        var head: WALMarker?
        _ = try LogScan.run(LogFixture.directory, storage: fixture.storage) { record in
            if record.segment == wal.segment, record.offset == 0 { head = record.marker }
            return true
        }
        let end = try #require(head?.durable)
        #expect(end > 1 << 15 && bytes[Int(end)...].allSatisfy { $0 == 0 })
    }

    /// Recovery cuts and reports nothing at the end of a recycled segment. It only rewrites data
    /// that no marker covers.
    @Test(arguments: [true, false])
    func oldDataAreNotATornWrite(atPageEnd: Bool) throws {
        let (fixture, wal) = try recycled()
        try add(5, to: wal)
        if atPageEnd { try fillPage(wal) } else { try add(1, to: wal, bytes: 77) }
        let last = wal.lastIndex
        fixture.storage.killProcess()
        let before = fixture.storage.contents(of: path(wal))
        fixture.storage.trace = []
        let (again, log) = try fixture.recover(from: start(wal))
        #expect(log.report.cut == nil && log.lastIndex == last)
        #expect(log.report.notes(lastIndex: last) == [])
        #expect(fixture.storage.contents(of: path(wal)) == before)
        let trace = fixture.storage.trace ?? []
        let written = trace.filter { [.write, .truncate].contains($0.operation) }
        #expect(written.map { $0.offset + $0.count } == [wal.writtenBytes])
        try add(3, to: again)
        try again.close()
        let end = try LogReader.read(
            LogFixture.directory, storage: fixture.storage, from: start(wal))
        #expect(end.lastIndex == last + 3 && end.report.endsWithMarker && end.report.cut == nil)
    }

    /// Complete old batches follow directly, at matching offsets.
    @Test func ignoresOldBatchesAtAPageEnd() throws {
        let (fixture, wal) = try recycled()
        try fillPage(wal)
        var offset = wal.writtenBytes
        for i in 1...8 as ClosedRange<UInt64> {
            let old = batch(
                sequence: wal.segment.sequence - 2, offset: offset,
                rolling: wal.buffer.rolling, index: wal.lastIndex + i)
            put(old, at: offset, of: path(wal), on: fixture.storage)
            offset += old.count
        }
        let log = try LogReader.read(
            LogFixture.directory, storage: fixture.storage, from: start(wal))
        #expect(log.lastIndex == wal.lastIndex && log.report.cut == nil)
    }

    /// The old batch has the right offset, crc and index. Only the segment's number differs.
    @Test func ignoresAnOldBatchThatFitsExactly() throws {
        let (fixture, wal) = try recycled()
        try fillPage(wal)
        for sequence in [0, 1, 2] as [UInt64] {
            let old = batch(
                sequence: sequence, offset: wal.writtenBytes, rolling: wal.buffer.rolling,
                index: wal.lastIndex + 1)
            put(old, at: wal.writtenBytes, of: path(wal), on: fixture.storage)
            let log = try LogReader.read(
                LogFixture.directory, storage: fixture.storage, from: start(wal))
            #expect(log.lastIndex == wal.lastIndex && log.report.cut == nil, "\(sequence)")
        }
        // A file is only reused for later segments. So a copier has missed this one's end.
        for sequence in [4, 9] as [UInt64] {
            let later = batch(
                sequence: sequence, offset: wal.writtenBytes, rolling: wal.buffer.rolling,
                index: wal.lastIndex + 1)
            put(later, at: wal.writtenBytes, of: path(wal), on: fixture.storage)
            let error = #expect(throws: WALError.self) {
                try LogReader.read(LogFixture.directory, storage: fixture.storage, from: start(wal))
            }
            #expect(error?.isDamage == true, "\(sequence)")
        }
        // With the right number it belongs to the log.
        let own = batch(
            sequence: 3, offset: wal.writtenBytes, rolling: wal.buffer.rolling,
            index: wal.lastIndex + 1)
        put(own, at: wal.writtenBytes, of: path(wal), on: fixture.storage)
        let log = try LogReader.read(
            LogFixture.directory, storage: fixture.storage, from: start(wal))
        #expect(log.lastIndex == wal.lastIndex + 1)
    }

    /// Old records without a marker, as they remain between overwritten sectors.
    @Test func ignoresOldRecordsWithoutABatch() throws {
        let (fixture, wal) = try recycled()
        try fillPage(wal)
        let old = batch(
            sequence: 1, offset: 0, rolling: wal.buffer.rolling, index: wal.lastIndex + 1)
        let frame = Array(old[(8 + 2 + 6 + 2 + WALMarker.sizeBytes)...])
        for start in [0, 1, 2] {
            put(
                Array(frame.dropFirst(start)), at: wal.writtenBytes, of: path(wal),
                on: fixture.storage)
            let log = try LogReader.read(
                LogFixture.directory, storage: fixture.storage, from: self.start(wal))
            #expect(log.lastIndex == wal.lastIndex && log.report.cut == nil)
        }
    }

    /// A torn write is reported and cleared, whatever follows it.
    @Test(arguments: 0..<40 as Range<UInt64>)
    func reportsATornBatch(seed: UInt64) throws {
        let (fixture, wal) = try recycled(seed: seed)
        var random = SplitMix64(seed: seed)
        if random.coin() { try fillPage(wal) } else { try add(1, to: wal, bytes: 300) }
        let end = wal.writtenBytes
        let last = wal.lastIndex
        try wal.append(
            hardState: nil,
            entries: LogFixture.entries(last + 1...last + 3, term: 1, bytes: 3000))
        try wal.write()
        // One sector in the middle is lost.
        let torn = end + 600 + random.below(8000)
        let lost = [UInt8](repeating: 0xee, count: 512)
        put(lost, at: torn / 512 * 512, of: path(wal), on: fixture.storage)
        fixture.storage.killProcess()
        let (again, log) = try fixture.recover(from: start(wal))
        #expect(log.lastIndex == last && log.report.cut?.offsetBytes == end)
        #expect(log.report.notes(lastIndex: last).count == 1)
        try add(2, to: again)
        let twice = try LogReader.read(
            LogFixture.directory, storage: fixture.storage, from: start(wal))
        #expect(twice.lastIndex == last + 2 && twice.report.cut == nil)
    }

    /// A batch whose predecessor was lost must not reappear when the log grows.
    @Test(arguments: [10, 40_000])
    func cutBatchesDoNotReappear(gap: Int) throws {
        let (fixture, wal) = try recycled()
        try fillPage(wal)
        let last = wal.lastIndex
        let end = wal.writtenBytes
        let rolling = wal.buffer.rolling
        // A lost batch, and the one after it, which survived.
        let lost = batch(
            sequence: 3, offset: end, rolling: rolling, index: last + 1)
        var buffer = BatchBuffer(rolling: rolling)
        buffer.begin(WALMarker(sequence: 3, offset: UInt64(end), durable: UInt64(end)))
        buffer.add(LogFixture.entries(last + 1...last + 1, term: 1))
        buffer.seal()
        let survivor = batch(
            sequence: 3, offset: end + lost.count, rolling: buffer.rolling, index: last + 2)
        // It was written when neither was synced.
        var marker = survivor
        marker.withUnsafeMutableBytes { raw in
            let start = 8 + 2 + 6 + 2
            let slice = UnsafeMutableRawBufferPointer(
                rebasing: raw[start..<(start + WALMarker.sizeBytes)])
            guard var decoded = WALMarker.decode(UnsafeRawBufferPointer(slice)) else {
                Issue.record("no marker where one was put")
                return
            }
            decoded.durable = UInt64(end)
            decoded.encode(into: slice)
        }
        put(marker, at: end + lost.count, of: path(wal), on: fixture.storage)
        put([1], at: end + gap, of: path(wal), on: fixture.storage)
        fixture.storage.killProcess()
        let (again, log) = try fixture.recover(from: start(wal))
        #expect(log.lastIndex == last && log.report.cut != nil)
        // The same batch again ends where the surviving one begins.
        try again.append(
            hardState: nil, entries: LogFixture.entries(last + 1...last + 1, term: 1))
        try again.sync()
        #expect(again.writtenBytes == end + lost.count)
        let read = try LogReader.read(
            LogFixture.directory, storage: fixture.storage, from: start(wal))
        #expect(read.lastIndex == last + 1 && read.report.cut == nil)
    }

    /// Recovery truncates a long rest instead of filling it with zeros.
    @Test func truncatesALongRest() throws {
        var fixture = try LogFixture(segmentBytes: 1 << 16)
        let wal = try fixture.create()
        try add(3, to: wal)
        let size = 3 << 20
        var bytes = Array(fixture.storage.contents(of: path(wal))[..<wal.writtenBytes])
        bytes += [UInt8](repeating: 0x6b, count: size - bytes.count)
        fixture.storage.replaceContents(of: path(wal), with: bytes)
        fixture.storage.killProcess()
        fixture.options.segmentBytes = size
        fixture.storage.trace = []
        let log = try fixture.recover().log
        #expect(log.report.cut?.bytes == size - wal.writtenBytes)
        let written = fixture.storage.trace?.filter { $0.operation == .write } ?? []
        #expect(written.allSatisfy { $0.offset + $0.count <= wal.writtenBytes })
        let after = fixture.storage.contents(of: path(wal))
        #expect(after.count == size)
        #expect(after[wal.writtenBytes...].allSatisfy { $0 == 0 })
    }

    /// After a clean stop every flipped bit of the log is detected, and none of the old data
    /// matters.
    @Test(.long, arguments: campaign(of: 4))
    func everyByteOfAClosedLogIsChecked(seed: UInt64) throws {
        let (fixture, wal) = try recycled(seed: seed, segmentBytes: 1 << 15)
        try add(3, to: wal, bytes: 400)
        if seed % 2 == 0 { try fillPage(wal) }
        try wal.close()
        let end = wal.writtenBytes
        let whole = try LogReader.read(
            LogFixture.directory, storage: fixture.storage, from: start(wal))
        let size = fixture.storage.contents(of: path(wal)).count
        #expect(size > end)
        let lastMarker = end - 8 - 18 - WALMarker.sizeBytes
        var random = SplitMix64(seed: seed)
        // All bytes of the log, and some of the old data.
        for byte in 0..<size where byte < end || byte % 16 == Int(seed) {
            let bit = random.below(8)
            fixture.storage.flipBit(bit, ofByte: byte, in: path(wal))
            let log = try? LogReader.read(
                LogFixture.directory, storage: fixture.storage, from: start(wal))
            if let log { #expect(log.content == whole.content, "byte \(byte)") }
            #expect(log == nil || byte > lastMarker, "byte \(byte)")
            if byte >= end { #expect(log != nil, "byte \(byte)") }
            fixture.storage.flipBit(bit, ofByte: byte, in: path(wal))
        }
    }

    /// The last marker is damaged at the start of a page, where old data look the same. The loss is
    /// still reported.
    @Test func reportsADamagedLastMarker() throws {
        let (fixture, wal) = try recycled()
        try fillPage(wal)
        let end = wal.writtenBytes
        try add(1, to: wal)
        for byte in (end + 19)..<(end + 19 + 45) {
            fixture.storage.flipBit(byte % 8, ofByte: byte, in: path(wal))
            let log = try LogReader.read(
                LogFixture.directory, storage: fixture.storage, from: start(wal))
            #expect(log.report.cut?.offsetBytes == end, "byte \(byte)")
            fixture.storage.flipBit(byte % 8, ofByte: byte, in: path(wal))
        }
    }

    // MARK: Releases

    private func names(_ fixture: LogFixture) throws -> [WALSegmentName] {
        try fixture.storage.list(LogFixture.directory).compactMap(WALSegmentName.init)
    }

    private func severalSegments(
        _ configure: (inout WALOptions) -> Void
    ) throws -> (fixture: LogFixture, wal: Log) {
        var fixture = try LogFixture(segmentBytes: 4096)
        configure(&fixture.options)
        let wal = try fixture.create()
        while wal.segment.sequence < 7 { try add(1, to: wal, bytes: 900) }
        return (fixture, wal)
    }

    /// A snapshot of any index can still be used, and no needless segment remains.
    @Test func keepsWhatASnapshotNeeds() throws {
        let (_, longest) = try severalSegments { _ in }
        for index in 1...longest.lastIndex {
            let (fixture, wal) = try severalSegments { $0.segmentFilesMax = 1 }
            wal.release(through: index)
            if let job = wal.nextRelease() { wal.released(job.run()) }
            #expect(wal.nextRelease() == nil)
            let snapshot = WALSnapshotRecord(index: index, term: 1)
            let log = try LogReader.read(
                LogFixture.directory, storage: fixture.storage, from: snapshot)
            #expect(log.lastIndex == wal.lastIndex, "index \(index)")
            let left = try names(fixture)
            #expect(left.first.map { $0.firstIndex <= index } == true)
            #expect(left.dropFirst().first.map { $0.firstIndex > index } ?? true)
        }
    }

    @Test(arguments: [(0, 8), (1, 1), (3, 3), (8, 8), (20, 8)])
    func keepsTheConfiguredNumber(max: Int, left: Int) throws {
        let (fixture, wal) = try severalSegments {
            $0.segmentFilesMax = max
            $0.recycledSegmentsMax = 0
        }
        #expect(try names(fixture).count == 8)
        wal.release(through: wal.lastIndex)
        if let job = wal.nextRelease() { wal.released(job.run()) }
        #expect(try names(fixture).count == left)
        #expect(try names(fixture).last == wal.segment)
        #expect(try fixture.storage.list(LogFixture.directory).allSatisfy { !$0.hasSuffix("tmp") })
    }

    @Test func keepsNoReleasedFileUnderPressure() throws {
        let (fixture, wal) = try severalSegments { _ in }
        wal.release(through: wal.lastIndex)
        if let job = wal.nextRelease() { wal.released(job.run()) }
        #expect(try names(fixture).count == 5 && wal.recycled.count == 2)
        wal.setSpacePressure(.short)
        if let job = wal.nextRelease() { wal.released(job.run()) }
        #expect(try fixture.storage.list(LogFixture.directory) == [wal.segment.description])
    }

    @Test func aFailingArchiveGivesWayOnATightVolume() throws {
        let (fixture, wal) = try severalSegments { $0.segmentArchive = "/archive" }
        wal.release(through: wal.lastIndex)
        wal.setSpacePressure(.tight)
        #expect(wal.nextRelease() == nil, "an archive that works gets the segments first")
        let archiving = try #require(wal.takeArchiving())
        wal.archived(.failure(ArchiveError(.anotherLogs, file: "/archive")), by: archiving)
        if let job = wal.nextRelease() { wal.released(job.run()) }
        #expect(try names(fixture) == [wal.segment])
    }

    @Test func keepsFewRecycledFiles() throws {
        let (fixture, wal) = try severalSegments { $0.segmentFilesMax = 1 }
        wal.release(through: wal.lastIndex)
        if let job = wal.nextRelease() { wal.released(job.run()) }
        let pool = try fixture.storage.list(LogFixture.directory).filter { $0.hasSuffix(".tmp") }
        #expect(pool.count == 2 && wal.recycled.count == 2)
        // A restart removes them, because it does not know their contents.
        fixture.storage.killProcess()
        _ = try fixture.recover(from: WALSnapshotRecord(index: wal.lastIndex, term: 1))
        #expect(try fixture.storage.list(LogFixture.directory) == [wal.segment.description])
    }

    /// Releases do not overlap or repeat.
    @Test func releasesDoNotOverlap() throws {
        let (_, wal) = try severalSegments { $0.segmentFilesMax = 1 }
        #expect(wal.nextRelease() == nil)
        wal.release(through: wal.closed[2].firstIndex)
        let first = try #require(wal.nextRelease())
        wal.release(through: wal.lastIndex)
        #expect(wal.nextRelease() == nil)
        wal.released(first.run())
        let second = try #require(wal.nextRelease())
        #expect(second.segments.first?.sequence == first.segments.last.map { $0.sequence + 1 })
        wal.released(second.run())
        wal.release(through: 1)
        #expect(wal.nextRelease() == nil)
    }

    /// A release that fails in the middle leaves no gap, and the next one continues.
    @Test func aMissingSegmentHoldsUpNoRelease() throws {
        let (fixture, wal) = try severalSegments { $0.segmentFilesMax = 1 }
        try fixture.storage.remove("\(LogFixture.directory)/\(try #require(names(fixture).first))")
        wal.release(through: wal.lastIndex)
        wal.released(try #require(wal.nextRelease()).run())
        #expect(try names(fixture).count == 1)
    }

    @Test func failedReleaseLeavesNoGap() throws {
        var call = 1
        var isThrough = false
        while !isThrough {
            let (fixture, wal) = try severalSegments { $0.segmentFilesMax = 1 }
            wal.release(through: wal.lastIndex)
            let job = try #require(wal.nextRelease())
            fixture.storage.inject(StorageFault(nth: call, .fail(5)))
            let outcome = job.run()
            isThrough = outcome.error == nil
            fixture.storage.removeFaults()
            wal.released(outcome)
            let left = try names(fixture)
            #expect(left.map(\.sequence) == Array((left.first?.sequence ?? 0)...7))
            // A recycled file does not get its old name back after a crash.
            let recycled = outcome.gone.compactMap(\.recycledPath)
            fixture.storage.crash()
            let crashed = try names(fixture)
            for path in recycled {
                let sequence = UInt64(path.split(separator: "/")[2].prefix(16), radix: 16)
                #expect(!crashed.contains { $0.sequence == sequence })
            }
            wal.release(through: wal.lastIndex + 1)
            call += 1
        }
        #expect(call > 15)
    }
}
