import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import TestSupport
import Testing

@testable import DataDirTools

/// A member's files, and the writer of its archive.
private final class ArchivingMember {
    let files: MemberFixture
    let archive: String
    private(set) var writer: ArchiveWriter<PosixStorage>
    /// The hash of each state so far, by its index.
    private(set) var hashes: [UInt64: UInt64] = [:]

    init(archive: String) throws {
        (files, self.archive) = (try MemberFixture(segmentBytes: 16 << 10), archive)
        writer = Self.writer(files, archive)
    }

    private static func writer(_ files: MemberFixture, _ archive: String)
        -> ArchiveWriter<PosixStorage>
    {
        ArchiveWriter(
            archive, walPath: files.walPath, of: files.metadata, continuesFolder: true,
            storage: files.storage)
    }

    func restart() { writer = Self.writer(files, archive) }

    /// Writes three keys and a SYNC in each second, and archives them.
    func run(_ seconds: ClosedRange<Int64>, value: String = "a", archives: Bool = true) throws {
        for second in seconds {
            for key in 0..<3 { try commit(files.put("k\(key)", "\(value)\(second)")) }
            try commit(files.sync(second: second))
            if archives { try round(at: second) }
        }
    }

    private func commit(_ entry: Entry) throws {
        try files.commit([entry])
        hashes[entry.index] = files.state.contentHash
    }

    func round(at second: Int64, addsSnapshot: Bool = false) throws {
        let mark = ArchiveMark(files.state, of: files.metadata, now: time(second))
        var stream = SnapshotStream(files.state.image(), mark.header, pieceBytes: 4096)
        var pieces: ArraySlice<[UInt8]> = []
        while let piece = try stream.next() { pieces.append(piece) }
        if case .needsSnapshot = try writer.append(through: mark) {
            _ = try writer.begin(at: mark) { pieces.popFirst() }
        } else if addsSnapshot {
            _ = try writer.folder?.write(mark.snapshotFile) { pieces.popFirst() }
        }
    }

    var folder: ArchiveFolder<PosixStorage> { get throws { try #require(writer.folder) } }
}

private func time(_ second: Int64) -> Int64 { MemberFixture.startTime + second * 1_000_000_000 }

@Suite struct ArchiveTests {
    private let directory: TemporaryDirectory
    private let storage = PosixStorage()
    private var archive: String { directory.path("archive") }

    init() throws { directory = try TemporaryDirectory() }

    private func state(_ point: RestorePoint, in path: String? = nil) throws -> MemberState {
        try StateSource.load(path ?? archive, wal: nil, .init(target: point), storage, .init(nil))
            .state
    }

    private func failure(_ point: RestorePoint) -> String {
        do { return "restored index \(try state(point).appliedIndex)" } catch { return "\(error)" }
    }

    private func verify() throws -> Captured {
        try Captured.run { output, progress throws(DumpError) in
            try Verification.run(archive, storage, output, progress)
        }
    }

    @Test func everyIndexIsRestoredFromTheArchiveAlone() throws {
        let member = try ArchivingMember(archive: archive)
        try member.run(1...5)
        try member.round(at: 5, addsSnapshot: true)
        try member.run(6...8, archives: false)
        // The next run fetches what the last one had not archived.
        member.restart()
        try member.run(9...12)
        #expect(try storage.list(archive).count == 1)
        for (index, hash) in member.hashes where index >= 5 {
            #expect(try state(.index(index)).contentHash == hash, "index \(index)")
        }
        #expect(try state(.end).contentHash == member.files.state.contentHash)
        #expect(try state(.storeIndex(20)).storeIndex == 20)
        #expect(failure(.index(4)).contains("index 5 to 49"))
        #expect(try verify().isWell)
    }

    /// An idle leader writes the time only every ten seconds.
    @Test func aTimeLeavesOutTheWritesThatEndAPause() throws {
        let member = try ArchivingMember(archive: archive)
        try member.run(1...2)
        let before = member.files.lastIndex
        try member.run(11...12)
        #expect(try state(.time(time(7))).appliedIndex == before)
        #expect(try state(.time(time(11) - 1)).appliedIndex == before + 3)
        #expect(try state(.time(time(99))).appliedIndex == member.files.lastIndex)
        #expect(failure(.time(time(0))).contains("does not have that point"))
    }

    /// Both have the same ids, terms and indices, as a restore with the old flags has.
    @Test func twoHistoriesAreNeverMixed() throws {
        let (old, new) = (
            try ArchivingMember(archive: archive), try ArchivingMember(archive: archive)
        )
        try old.run(1...4)
        let oldPath = try old.folder.path
        old.restart()
        try new.run(101...101, value: "b", archives: false)
        try new.run(102...106, value: "b", archives: false)
        try new.round(at: 106)
        try new.run(107...107, value: "b")
        try old.run(5...9)
        #expect(try old.folder.path != new.folder.path)
        #expect(try storage.list(archive).count == 3)
        #expect(failure(.index(28)).contains("more than one history"))
        #expect(try state(.index(28), in: new.folder.path).contentHash == new.hashes[28])
        #expect(try state(.index(10), in: oldPath).contentHash == old.hashes[10])
        #expect(try state(.end).contentHash == new.files.state.contentHash)
    }

    @Test func aCopyThatRunsBesideItsSourceMakesTheEndAmbiguous() throws {
        let (first, copy) = (
            try ArchivingMember(archive: archive), try ArchivingMember(archive: archive)
        )
        try first.run(1...4)
        try copy.run(2...5, value: "b")
        #expect(failure(.end).contains("more than one history"))
    }

    @Test func anotherMembersFolderStandsInForADamagedOne() throws {
        let (one, two) = (
            try ArchivingMember(archive: archive), try ArchivingMember(archive: archive)
        )
        try one.run(1...6)
        try two.run(1...1, archives: false)
        try two.run(2...6)
        let path = try one.folder.path(of: try one.folder.files()[3])
        try storage.open(path, for: .updating).write([0xff, 0xff], at: 150)
        #expect(try state(.index(22)).contentHash == one.hashes[22])
        #expect(try state(.end).contentHash == one.files.state.contentHash)
        let report = try verify()
        #expect(!report.isWell && report.text.contains("DAMAGED: \(path)"), "\(report.text)")
    }

    @Test func aMissingFileIsNotTakenForTheEnd() throws {
        let member = try ArchivingMember(archive: archive)
        try member.run(1...6)
        try storage.remove(try member.folder.path(of: try member.folder.files()[3]))
        #expect(failure(.end).contains("--at-index 13"))
        #expect(try state(.index(13)).contentHash == member.hashes[13])
        #expect(try !verify().isWell)
    }

    @Test func aReleasedLogLeavesAGapAndANewSnapshot() throws {
        let member = try ArchivingMember(archive: archive)
        try member.run(1...2)
        try member.run(3...60, archives: false)
        try storage.remove("\(member.files.walPath)/\(WALSegmentName(sequence: 0, firstIndex: 0))")
        try member.run(61...62)
        #expect(try verify().lines.count == 2)
        #expect(try verify().isWell)
        #expect(failure(.index(100)).contains("does not have that point"))
        #expect(try state(.end).contentHash == member.files.state.contentHash)
    }

    @Test func theRetentionKeepsAllThatItsTimesNeed() throws {
        let (dead, member) = (
            try ArchivingMember(archive: archive), try ArchivingMember(archive: archive)
        )
        try dead.run(1...2, value: "dead")
        try member.run(10...14)
        try member.round(at: 14, addsSnapshot: true)
        try member.run(15...20)
        let folder = try member.folder
        // Neither a member that has just begun nor one with unsent files removes any.
        #expect(try folder.prune(before: time(9), keepsUnsent: false) == 0)
        #expect(try folder.prune(before: time(16), keepsUnsent: true) == 0)
        #expect(try folder.prune(before: time(16), keepsUnsent: false) == 7)
        #expect(try storage.list(archive) == [folder.name])
        #expect(try state(.time(time(16))).contentHash == member.hashes[32])
        #expect(try verify().isWell)
    }

    @Test func theSegmentsOfAReleasedKvdNeedNoDataDir() throws {
        let member = try ArchivingMember(archive: archive)
        try member.run(1...60, archives: false)
        let segments = try storage.list(member.files.walPath).compactMap(WALSegmentName.init)
        for segment in segments.dropLast() {
            _ = try LogArchive(archive, storage: storage).store(segment, from: member.files.walPath)
        }
        try member.run(61...62)
        #expect(try state(.index(20)).contentHash == member.hashes[20])
        #expect(try state(.end).contentHash == member.files.state.contentHash)
        #expect(try verify().isWell)
    }

    @Test func relativeTimes() {
        let now = time(100_000)
        #expect(RestorePoint.moment("10 minutes ago", now: now) == time(100_000 - 600))
        #expect(RestorePoint.moment("1 day ago", now: now) == time(100_000 - 86_400))
        #expect(RestorePoint.moment("1h30m ago", now: now) == time(100_000 - 5400))
        for text in ["ago", "-5m ago", "ten minutes ago", "4000000000 days ago", "10 minutes"] {
            #expect(RestorePoint.moment(text, now: now) == nil, "\(text)")
        }
    }
}
