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

@Suite struct ArchiveRetentionTests {
    private let site = ArchiveSite()

    private func pruning(_ member: ArchivingMember) -> ArchivingMember {
        member.retentionSeconds = 8
        return member
    }

    @Test func itKeepsAllThatItsTimesNeedAndAllThatIsNotSent() throws {
        let member = pruning(try ArchivingMember(site, name: 1))
        member.isSent = true
        try member.run(1...20)
        #expect(try site.state(.index(5)).contentHash == member.hashes[5])
        for file in try member.folder.files() { try member.folder.noteSent(file) }
        try member.run(21...22)
        #expect(site.refusal(.time(time(second: 12))).contains("does not have that point"))
        #expect(try site.state(.time(time(second: 14))).contentHash == member.hashes[60])
        #expect(try site.verify().isWell)
    }

    @Test func aClockThatIsAheadRemovesNothingEarly() throws {
        let member = try pruning(ArchivingMember(site, name: 1)).run(1...7)
        var mark = try member.run(8...8, archives: false).mark(at: 1008)
        mark.clockLead = 1_000_000_000_000
        try member.round(mark, member.state.image())
        #expect(try site.state(.index(5)).contentHash == member.hashes[5])
        try member.run(9...30)
        #expect(site.refusal(.index(5)).contains("does not have that point"))
    }

    @Test func aSnapshotWithAnEarlyDateRemovesNothing() throws {
        let member = try pruning(ArchivingMember(site, name: 1)).run(1...5)
        try member.put()
        let mark = member.mark(at: 5)
        var end = mark.point
        end.time = time(second: -1000)
        _ = try member.folder.write(
            ArchiveFile(end: end), ArchivedState(member.state.image(), mark.header).next)
        try member.run(6...8)
        #expect(try site.state(.index(5)).contentHash == member.hashes[5])
    }

    @Test func aJumpDuringARestartCountsAfterADay() throws {
        let (member, day) = (try pruning(ArchivingMember(site, name: 1)).run(1...7), 86_400)
        member.stop()
        site.storage.inject(StorageFault(.rename, repeats: true, .fail(5)))
        #expect(throws: BackupError.self) { try member.run(9 * day...9 * day) }
        site.storage.removeFaults()
        try member.run(9 * day + 1...9 * day + 3)
        #expect(try site.state(.index(5)).contentHash == member.hashes[5])
        try member.run(10 * day + 2...10 * day + 4)
        #expect(site.refusal(.index(5)).contains("does not have that point"))
    }

    @Test func onlyARecentGapOfOverADayIsALeap() {
        let hour: Int64 = 3_600_000_000_000
        func leap(_ hours: [Int64]) -> Int64 {
            ClockDoubt.leap(in: hours.map { $0 * hour }, now: 200 * hour) / hour
        }
        #expect(leap([100, 190]) == 90 && leap([100, 201]) == 101)
        #expect(leap([100, 170, 190]) == 0 && leap([190, 0, 191, 5, 192]) == 0)
    }

    @Test func aLeadCountsWithoutALeaderAndAJumpForADay() {
        let hour: Int64 = 3_600_000_000_000
        var doubt = ClockDoubt()
        func lead(at hours: Int64, ahead: Int64 = 0, _ overCluster: Int64?) -> Int64 {
            doubt.lead(
                wall: (hours + ahead) * hour, monotonic: hours * hour, overCluster: overCluster)
        }
        #expect([lead(at: 0, nil), lead(at: 1, 7), lead(at: 2, nil)] == [.max, 7, 7])
        #expect(lead(at: 3, ahead: 100, 0) == 100 * hour)
        #expect(lead(at: 4, ahead: 101, 0) == 101 * hour)
        #expect(lead(at: 26, ahead: 101, 0) == 0)
    }

    @Test func aClockThatIsBehindMakesNoSnapshotDue() throws {
        let member = try pruning(ArchivingMember(site, name: 1)).run(1...30)
        let before = try member.folder.files().filter { $0.kind == .snapshot }
        for _ in 0..<5 {
            try member.put()
            try member.round(at: 1)
        }
        #expect(try member.folder.files().filter { $0.kind == .snapshot } == before)
    }

    /// A long pass would let each state stall before its job begins.
    @Test func noSnapshotWaitsForAPass() throws {
        let member = pruning(try ArchivingMember(site, name: 1))
        var (jobCount, passCount) = (0, 0)
        for second in 1...30 {
            let mark = try member.run(second...second, archives: false).mark(at: Double(second))
            let state = ArchivedState(member.state.image(), mark.header)
            func report(_ event: ArchiveRounds<SimulatedStorage>.Event) {
                guard case .pruned = event else { return }
                passCount += 1
                state.drop()
            }
            guard let job = try member.rounds.run(to: mark, state, report) else { continue }
            member.rounds.finish(job, bytes: try job.write(), report)
            jobCount += 1
        }
        #expect(jobCount > 3 && passCount > 3)
    }

    @Test(arguments: [[1, 2], [0, 0], [1, 1]] as [[UInt64]], ["other", Cluster.defaultToken])
    func anotherHistoryStays(names: [UInt64], token: String) throws {
        let lost = try ArchivingMember(site, name: names[0], token: token).run(1...2, value: "b")
        let folder = try lost.folder.path
        lost.stop()
        try pruning(ArchivingMember(site, name: names[1])).run(11...35)
        #expect(try site.state(.index(6), in: folder).contentHash == lost.hashes[6])
    }

    @Test(arguments: [0, 1] as [UInt64])
    func aFormerMembersCopyGoes(name: UInt64) throws {
        let former = try ArchivingMember(site, name: name).run(1...4)
        let member = pruning(try ArchivingMember(site, name: name))
        try member.run(1...1, archives: false).run(2...2)
        former.stop()
        try member.run(3...20)
        #expect(try site.storage.list(site.path) == [member.folder.name])
    }

    @Test(arguments: ["test", Cluster.defaultToken])
    func aParentGoesOnlyIfItsChildHasTakenItsPlace(token: String) throws {
        try ArchivingMember(site, name: 1).run(1...2)
        let restored = try site.restore { $0.token = token }
        try pruning(ArchivingMember(site, name: 2, from: restored)).run(11...25)
        #expect(try site.storage.list(site.path).count == (token == "test" ? 2 : 1))
    }

    @Test func aParentStaysWhileItsOtherChildCannotBeRead() throws {
        try ArchivingMember(site, name: 1).run(1...2)
        let (drill, restored) = (try site.restore { $0.token = "test" }, try site.restore())
        let other = try ArchivingMember(site, name: 3, from: drill).run(5...6)
        let name = try other.folder.name
        site.storage.inject(StorageFault(.list, on: name, nth: 1, repeats: true, .fail(5)))
        try pruning(ArchivingMember(site, name: 2, from: restored)).run(11...25)
        #expect(try site.storage.list(site.path).count == 3)
    }

    @Test func anEarlierHistoryStaysWhileItsLogsCannotBeRead() throws {
        let earlier = try pruning(ArchivingMember(site)).run(1...7, value: "b")
        let folder = try earlier.folder
        earlier.stop()
        let files = try folder.files()
        for log in files where log.kind == .log {
            site.storage.inject(
                StorageFault(.read, on: folder.path(of: log), repeats: true, .fail(5)))
        }
        try pruning(ArchivingMember(site)).run(11...18, archives: false).run(19...21)
        site.storage.removeFaults()
        #expect(try folder.files() == files)
    }

    @Test func anEarlierHistoryStaysWhileTheCurrentFolderCannotBeListed() throws {
        let earlier = try pruning(ArchivingMember(site, name: 1)).run(1...7, value: "b")
        let folder = try earlier.folder
        earlier.stop()
        let member = try ArchivingMember(site, name: 1).run(11...12)
        let (files, current) = (try folder.files(), try member.folder.name)
        site.storage.inject(StorageFault(.list, on: current, repeats: true, .fail(5)))
        let header = member.mark(at: 12).header
        let retention = ArchiveRetention(
            archive: site.path,
            owner: WALMetadata(memberID: header.member, clusterID: header.cluster),
            keepsUnsent: false, storage: site.storage)
        let now = time(second: 20)
        _ = try retention.prune(
            before: time(second: 12), now: now, since: now, of: member.state.history,
            writing: current)
        site.storage.removeFaults()
        #expect(try folder.files() == files)
    }

    /// Only a log names a history without a load. This snapshot fits before the parent's files.
    @Test func aFolderWithoutALogStays() throws {
        let stranger = try ArchivingMember(site, name: 7).run(1...1, value: "b")
        let folder = try stranger.folder
        for log in try folder.files() where log.kind == .log {
            try site.storage.remove(folder.path(of: log))
        }
        stranger.stop()
        let parent = try ArchivingMember(site).run(2...2, archives: false).run(3...3)
        let source = try parent.folder.path
        parent.stop()
        let restored = try site.restore { $0.source = source }
        try pruning(ArchivingMember(site, name: 2, from: restored)).run(11...25)
        #expect(try site.storage.kind(of: source) == nil)
        #expect(try site.state(.end, in: folder.path).contentHash == stranger.state.contentHash)
    }

    @Test func aFolderWithoutNewEntriesKeepsTheLogThatNamesItsHistory() throws {
        let member = try pruning(ArchivingMember(site, name: 1)).run(1...6)
        let folder = try member.folder
        for second in 7...30 { try member.round(at: Double(second)) }
        #expect(try site.storage.list(site.path) == [folder.name])
        let contents = try #require(try FolderContents(folder, loadingWithin: nil))
        #expect(contents.history == member.state.history)
        #expect(contents.files.count { $0.kind == .log } == 1)
        #expect(try site.state(.end).contentHash == member.state.contentHash)
        #expect(try site.verify().isWell)
    }

    @Test func theOriginalOfACopyThatRanBesideItStays() throws {
        let original = try ArchivingMember(site, name: 1).run(1...1)
        let copy = try pruning(ArchivingMember(site, name: 1)).run(1...1, archives: false)
        try copy.run(2...2, value: "b")
        let folder = try original.run(2...4).folder.path
        original.stop()
        try copy.run(3...35, value: "b")
        #expect(try site.state(.end, in: folder).contentHash == original.state.contentHash)
    }

    @Test func aRunningMembersFolderStays() throws {
        let idle = try ArchivingMember(site, name: 1).run(1...4)
        try pruning(ArchivingMember(site, name: 1)).run(1...1, archives: false).run(2...20)
        #expect(try site.state(.end, in: idle.folder.path).contentHash == idle.state.contentHash)
    }

    @Test func aDamagedSnapshotReplacesNothing() throws {
        let member = try pruning(ArchivingMember(site, name: 1)).run(1...6)
        let newest = try #require(try member.folder.files().last { $0.kind == .snapshot })
        site.storage.flipBit(0, ofByte: 150, in: try member.folder.path(of: newest))
        try member.run(7...14)
        #expect(try site.state(.index(26)).contentHash == member.hashes[26])
    }

    @Test(arguments: [false, true])
    func aFullVolumeIsPruned(restarts: Bool) throws {
        let member = try pruning(ArchivingMember(site, name: 1)).run(1...6)
        try member.run(7...7, archives: false)
        site.storage.capacityBytes = site.storage.usedBytes
        if restarts { member.stop() }
        #expect(throws: BackupError.self) { try member.round(at: 7) }
        for second in 8...15 { try? member.round(at: Double(second)) }
        #expect(try site.state(.end).contentHash == member.state.contentHash)
    }
}
