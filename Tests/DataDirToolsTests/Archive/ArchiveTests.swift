import Cluster
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import Testing
import V3Store

@testable import BackupArchive
@testable import DataDirTools

/// The points of one history.
@Suite struct ArchiveTests {
    private let site = ArchiveSite()
    private let member: ArchivingMember

    init() throws { member = try ArchivingMember(site, name: 1) }

    private func at(_ second: Double) -> RestorePoint { .time(time(second: second)) }

    @Test(arguments: [".klog", ".wal"], 1...3)
    func oneFailedReadAtARestartLeavesNoGap(suffix: String, nth: Int) throws {
        let member = try ArchivingMember(site, name: 1).run(1...2).run(3...4, archives: false)
        member.stop()
        site.storage.inject(StorageFault(.open, on: suffix, nth: nth, .fail(24)))
        try? member.round(at: 4)
        site.storage.removeFaults()
        try member.run(5...5)
        #expect(try site.state(.index(12)).contentHash == member.hashes[12])
    }

    @Test func aGapAfterARestartIsReportedOnce() throws {
        try member.run(1...2).run(3...4, archives: false).stop()
        site.storage.inject(StorageFault(.open, on: ".klog", repeats: true, .fail(5)))
        var count = 0
        for _ in 1...2 {
            _ = try member.rounds.run(to: member.mark(at: 4), nil) {
                if case .gap = $0 { count += 1 }
            }
        }
        #expect(count == 1)
    }

    @Test func everyIndexIsRestoredFromTheArchiveAlone() throws {
        try member.run(1...5).run(6...8, archives: false)
        // The next run fetches what the last one had not archived. Its command gets a snapshot.
        member.isSent = true
        member.stop()
        try member.run(9...12)
        #expect(try site.storage.list(site.path).count == 1)
        #expect(try member.folder.files().count { $0.kind == .snapshot } == 2)
        for (index, hash) in member.hashes where index >= 5 {
            #expect(try site.state(.index(index)).contentHash == hash, "index \(index)")
        }
        #expect(try site.state(.end).contentHash == member.state.contentHash)
        #expect(try site.state(.storeIndex(20)).storeIndex == 20)
        #expect(site.refusal(.index(4)).contains("Nearest restore points: index 5 after it."))
        #expect(site.refusal(.index(50)).contains("Nearest restore points: index 49 before it."))
        #expect(try site.verify().isWell)
    }

    /// An idle leader writes the time only every ten seconds.
    @Test(arguments: [false, true])
    func aTimeIsRestoredOnlyBetweenKnownTimes(fromLog: Bool) throws {
        let before = try member.run(1...2).index
        try member.run(11...12)
        let source = fromLog ? member.walPath : nil
        #expect(try site.state(at(7), in: source).appliedIndex == before)
        #expect(try site.state(at(10.9), in: source).appliedIndex == before + 3)
        #expect(try site.state(at(12), in: source).appliedIndex == member.index)
        #expect(site.refusal(at(13), in: source).contains("2023-11-14T22:13:32Z before it"))
        #expect(site.refusal(at(0), in: source).contains("2023-11-14T22:13:21Z after it"))
    }

    @Test func aTimeInAnOutageHasTheWritesOfTheOldLeaderOnly() throws {
        try member.run(1...1).put()
        let last = member.index
        member.term = 2
        try member.run(100...100)
        #expect(try site.state(at(50)).appliedIndex == last)
        #expect(site.refusal(at(3)).contains("the writes around it have no times"))
    }

    /// The member learns of a write's SYNC only after its snapshot, and may lack other writes.
    @Test func aLaterSnapshotDoesNotDateAWrite() throws {
        try member.run(1...1).sync(at: 10)
        try member.put()
        try member.round(at: 10)
        member.isSent = true
        member.stop()
        try member.round(at: 20)
        #expect(try member.folder.files().last?.kind == .snapshot)
        for second in [15, 19.5] {
            #expect(site.refusal(at(second)).contains("its times end before that"))
        }
        try member.sync(at: 10.5)
        let synced = member.index
        try member.sync(at: 21)
        try member.round(at: 21)
        #expect(try site.state(at(15)).appliedIndex == synced)
    }

    @Test func aLogWithoutSyncsHasTheTimesThatItsMemberSaw() throws {
        func observe(_ tenths: ClosedRange<Int>) throws {
            for tenth in tenths {
                let now = time(second: Double(tenth) / 10)
                member.times.observe(commitIndex: member.index, monotonic: now, wall: now)
            }
            try member.round(at: Double(tenths.upperBound) / 10)
        }
        try member.put()
        member.state.v3.restore(Self.sharedWithEtcd)
        for start in stride(from: 0, to: 100, by: 10) { try observe(start...start + 9) }
        // The idle time takes a snapshot and two labels, however long it is.
        #expect(try member.folder.files().count == 3)
        #expect(try site.state(at(9)).appliedIndex == 2)
        try member.put()
        try observe(100...150)
        // The member is paused during this write.
        try member.put()
        try observe(300...350)
        #expect(try [5, 12, 34].map { try site.state(at($0)).appliedIndex } == [2, 3, 4])
        #expect(site.refusal(at(20)).contains("22:13:35Z before it, 2023-11-14T22:13:52Z after"))
    }

    private static var sharedWithEtcd: V3View {
        let empty = MemberState().v3.view
        return V3View(keys: empty.keys, users: empty.users, skipsThrough: 1)
    }

    @Test func anotherMembersFolderStandsInOnlyIfItLacksNoWrite() throws {
        try member.run(1...6)
        let other = try ArchivingMember(site, name: 1).run(1...1, archives: false).run(2...5)
        let path = try member.path(ofLogTo: 17)
        site.storage.flipBit(0, ofByte: 150, in: path)
        #expect(try site.state(.index(20)).contentHash == member.hashes[20])
        #expect(site.refusal(.end).contains(path))
        try other.run(6...6)
        #expect(try site.state(.end).contentHash == member.state.contentHash)
        let report = try site.verify()
        #expect(!report.isWell && report.text.contains("DAMAGED: \(path)"), "\(report.text)")
    }

    @Test func aMissingFileIsNotTakenForTheEndAndIsFilledFromTheLog() throws {
        try member.run(1...6)
        try site.storage.remove(try member.path(ofLogTo: 17))
        #expect(site.refusal(.end).contains("--at-index 13"))
        #expect(site.refusal(at(5)).contains("does not have that point"))
        #expect(try site.state(.index(13)).contentHash == member.hashes[13])
        #expect(try !site.verify().isWell)
        member.stop()
        try member.run(7...7)
        #expect(try site.state(.index(15)).contentHash == member.hashes[15])
        #expect(try site.verify().isWell)
    }

    @Test func aReleasedLogLeavesAGapAndANewSnapshot() throws {
        try member.run(1...2).run(3...60, archives: false)
        try site.storage.remove("\(member.walPath)/\(WALSegmentName(sequence: 0, firstIndex: 0))")
        try member.run(61...62)
        #expect(try site.verify().lines.count == 2)
        #expect(try site.verify().isWell)
        #expect(site.refusal(.index(100)).contains("index 9 before it, index 245 after it"))
        #expect(site.refusal(at(30)).contains("22:13:22Z before it, 2023-11-14T22:14:21Z after"))
        #expect(try site.state(.end).contentHash == member.state.contentHash)
    }

    /// An unmounted volume can leave an empty directory, in which the member begins a folder.
    @Test(arguments: [false, true])
    func anOutageAfterTheFirstSnapshotLeavesNoHole(leavesDirectory: Bool) throws {
        try member.run(1...1)
        try site.storage.rename(site.path, to: "/away")
        if leavesDirectory { try site.storage.createDirectory(site.path) }
        for second in 2...4 { _ = try? member.run(second...second) }
        #expect(member.rounds.vanishedIndex == 5)
        if leavesDirectory { try site.storage.rename(site.path, to: "/hidden") }
        try site.storage.rename("/away", to: site.path)
        try member.run(5...5)
        #expect(try site.state(.index(7)).contentHash == member.hashes[7])
        #expect(member.rounds.vanishedIndex == nil)
    }

    @Test func theSegmentsOfAReleasedKvdNeedNoDataDir() throws {
        try member.run(1...60, archives: false)
        let segments = try site.storage.list(member.walPath).compactMap(WALSegmentName.init)
        for segment in segments.dropLast() {
            _ = try LogArchive(site.path, storage: site.storage).add(segment, from: member.walPath)
        }
        try member.run(61...62)
        #expect(try site.state(.index(20)).contentHash == member.hashes[20])
        #expect(try site.state(.end).contentHash == member.state.contentHash)
        #expect(site.refusal(at(99)).contains("does not have that point"))
        #expect(try site.verify().isWell)
    }

    private var closedSegments: [WALSegmentName] {
        get throws {
            try site.storage.list(member.walPath).compactMap(WALSegmentName.init).dropLast()
        }
    }

    /// Returns the series of a member that has archived its first segment as a kvd 0.3.
    private func seriesAfterUpgrade() throws -> SegmentSeries<SimulatedStorage> {
        try member.run(1...60, archives: false)
        let open = { SegmentSeries(site.path, walPath: member.walPath, storage: site.storage) }
        #expect(open() == nil)
        _ = try LogArchive(site.path, storage: site.storage)
            .add(try #require(try closedSegments.first), from: member.walPath)
        return try #require(open())
    }

    @Test func theSegmentsOfAReleasedKvdAreContinued() throws {
        var series = try seriesAfterUpgrade()
        try member.run(61...120, archives: false)
        #expect(try series.extend())
        #expect(try closedSegments.count > 2 && !series.lacksSnapshot)
        #expect(try LogArchive(site.path, storage: site.storage).segments() == closedSegments)
        let index = try #require(try closedSegments.last).firstIndex
        #expect(try site.state(.index(index)).contentHash == member.hashes[index])
    }

    @Test func segmentsAreNotContinuedAfterAGap() throws {
        var series = try seriesAfterUpgrade()
        try member.run(61...120, archives: false)
        for segment in try closedSegments.prefix(2) {
            try site.storage.remove("\(member.walPath)/\(segment)")
        }
        #expect(try !series.extend())
        #expect(try LogArchive(site.path, storage: site.storage).segments().count == 1)
        #expect(SegmentSeries(site.path, walPath: member.walPath, storage: site.storage) == nil)
    }

    @Test func aLeadersSnapshotBetweenSegmentsIsNoticed() throws {
        var series = try seriesAfterUpgrade()
        try member.installSnapshot()
        try member.run(61...120, archives: false)
        #expect(try series.extend())
        #expect(series.lacksSnapshot)
        #expect(try LogArchive(site.path, storage: site.storage).segments() == closedSegments)
    }

    @Test func segmentsAreNotContinuedByAnotherMember() throws {
        _ = try seriesAfterUpgrade()
        let other = try ArchivingMember(site, name: 1, token: "b").run(1...60, archives: false)
        #expect(SegmentSeries(site.path, walPath: other.walPath, storage: site.storage) == nil)
    }

    @Test func relativeTimes() {
        let now = time(second: 100_000)
        #expect(RestorePoint.moment("10 minutes ago", now: now) == time(second: 100_000 - 600))
        #expect(RestorePoint.moment("1 day ago", now: now) == time(second: 100_000 - 86_400))
        #expect(RestorePoint.moment("1h30m ago", now: now) == time(second: 100_000 - 5400))
        for text in ["ago", "-5m ago", "ten minutes ago", "4000000000 days ago", "10 minutes"] {
            #expect(RestorePoint.moment(text, now: now) == nil, "\(text)")
        }
    }
}
