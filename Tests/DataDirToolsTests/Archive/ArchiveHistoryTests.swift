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

/// Several histories in one archive. Unless a test says otherwise, they have the same ids.
@Suite struct ArchiveHistoryTests {
    private let site = ArchiveSite()
    private let several = "more than one history"

    private func child(_ name: UInt64, at point: RestorePoint) throws -> ArchivingMember {
        try ArchivingMember(site, name: name, from: try site.restore(point))
    }

    /// The names are those of two new clusters, of two without, and of a dir and its earlier copy.
    @Test(arguments: [[1, 2], [0, 0], [0, 2], [1, 1]] as [[UInt64]])
    func aRestartWithOtherDataHidesNoBackup(names: [UInt64]) throws {
        let old = try ArchivingMember(site, name: names[0]).run(1...3, archives: false).run(4...6)
        old.stop()
        let new = try ArchivingMember(site, name: names[1]).run(101...102, value: "b")
        let error = try #require(throws: DumpError.self) { try site.state(.end) }
        let folders = error.cause?.choices.map { $0.applied(to: [site.path])[0] } ?? []
        #expect(
            try folders.map { try site.state(.end, in: $0).contentHash }
                == [old, new].map(\.state.contentHash))
        #expect(site.refusal(.time(time(second: 101.5))).contains(several))
        // There was one history at that time.
        #expect(try site.state(.time(time(second: 6))).contentHash == old.state.contentHash)
        #expect(try site.verify().text.contains(several))
    }

    @Test func aCopyThatHasOvertakenItsSourceIsAnotherHistory() throws {
        try ArchivingMember(site, name: 1).run(1...2).stop()
        let copy = try ArchivingMember(site, name: 1).run(1...1, archives: false)
        try copy.run(11...13, value: "b", archives: false).run(14...15)
        #expect(site.refusal(.end).contains(several))
    }

    /// Rewrites a folder as kvd 0.4.0 wrote it.
    private func removeLabels(in folder: ArchiveFolder<SimulatedStorage>) throws {
        for file in try folder.files() where file.kind == .log {
            let reader = try SnapshotReader(folder.path(of: file), storage: site.storage)
            var (plain, packed) = ([UInt8](), [UInt8]())
            while let piece = try reader.next() { plain += piece }
            plain.replaceSubrange(..<(12 + 8 * Int(plain[8])), with: "kvdlog01".utf8)
            let encoder = SnapshotEncoder(reader.header)
            encoder.start { packed += $0 }
            plain.withUnsafeBytes { bytes in encoder.append(bytes) { packed += $0 } }
            encoder.finish { packed += $0 }
            site.storage.replaceContents(of: reader.path, with: packed)
            if !file.hasEntries { try site.storage.remove(reader.path) }
        }
    }

    @Test func anUpgradedMembersArchiveGoesOnAsOneHistory() throws {
        let member = try ArchivingMember(site).run(1...3)
        let other = try ArchivingMember(site).run(1...1, archives: false).run(2...3)
        for folder in try [member.folder, other.folder] { try removeLabels(in: folder) }
        other.stop()
        try other.run(4...4).state.history.name = .init(7)
        try other.run(5...5)
        #expect(try site.storage.list(site.path).count == 2)
        #expect(try site.state(.end).contentHash == other.state.contentHash)
        #expect(try site.restore(.index(6)).image.history.fork.parent == .init(7))
    }

    @Test(arguments: [0, 1] as [UInt64])
    func aLineOfDescentNeedsNoChoice(name: UInt64) throws {
        let first = try ArchivingMember(site, name: name).run(1...6)
        try child(2, at: .index(9)).run(11...12, value: "b")
        let third = try child(3, at: .end).run(21...22, value: "c")
        #expect(try site.state(.end).contentHash == third.state.contentHash)
        #expect(try site.state(.index(7)).contentHash == first.hashes[7])
        #expect(site.refusal(.index(15)).contains(several))
    }

    @Test(arguments: [0, 1000] as [Int64])
    func aPointInAGapOfTheChildIsNotTheParents(bump: Int64) throws {
        let parent = try ArchivingMember(site, name: 1)
        try parent.switchV3On()
        try parent.run(1...6)
        let restored = try site.restore(.index(7)) { $0.revisionBump = bump }
        try ArchivingMember(site, name: 2, from: restored)
            .run(11...14, value: "b", archives: false).run(15...15)
        #expect(site.refusal(.index(12)).contains(several))
        #expect(site.refusal(.revision(8)).contains(bump == 0 ? several : "restored 11"))
    }

    @Test func aCopyWithoutFoldersIsRefusedOnceItMixesHistories() throws {
        try site.storage.createDirectories("/flat")
        func copy(_ folder: ArchiveFolder<SimulatedStorage>) throws {
            for file in try folder.files() {
                let bytes = try site.storage.open(folder.path(of: file), for: .reading).readAll()
                try site.storage.open("/flat/\(file)", for: .creating).write(bytes, at: 0)
            }
        }
        let parent = try ArchivingMember(site, name: 1).run(1...6)
        try copy(parent.folder)
        #expect(try site.state(.end, in: "/flat").contentHash == parent.state.contentHash)
        try copy(child(2, at: .index(9)).run(11...12, value: "b").folder)
        #expect(site.refusal(.end, in: "/flat").contains(several))
    }

    @Test func aDrillDoesNotReplaceAClusterThatRuns() throws {
        let idle = try ArchivingMember(site, name: 1).run(1...3)
        try ArchivingMember(site, name: 2, from: site.restore { $0.token = "drill" }).run(11...12)
        #expect(site.refusal(.end).contains(several))
        site.storage.inject(StorageFault(.open, on: "\(try idle.folder.name)/LOCK", .fail(30)))
        #expect(site.refusal(.end).contains(several), "on a read-only mount")
        idle.stop()
        #expect(try site.state(.end).history.name == .init(2))
    }

    @Test func verifyFailsIfTheNewestFolderHasNoFiles() throws {
        try ArchivingMember(site, name: 1).run(1...3)
        let newest = try child(2, at: .end).run(11...12)
        let folder = try newest.folder
        newest.stop()
        for file in try folder.files() { try site.storage.remove(folder.path(of: file)) }
        #expect(try !site.verify().isWell)
    }

    @Test func aRecoveryLearnsOfALaterHistory() throws {
        let parent = try ArchivingMember(site, name: 1).run(1...3)
        try child(2, at: .end).run(11...12, value: "b")
        let counts = try [site.path, parent.folder.path].map {
            try Survivor($0, of: parent.lineage, storage: site.storage).successors.count
        }
        #expect(counts == [1, 0])
    }

    @Test(arguments: [false, true])
    func aSiblingOrAParentThatGoesOnNeedsAChoice(isSibling: Bool) throws {
        let parent = try ArchivingMember(site, name: 1).run(1...3)
        try child(2, at: .index(9)).run(11...30, value: "b")
        try (isSibling ? child(3, at: .index(9)) : parent).run(21...22)
        #expect(site.refusal(.end).contains(several))
        #expect(try site.state(.index(9)).contentHash == parent.hashes[9])
    }

    @Test(arguments: [false, true])
    func onlyASupersededHistoryMayLackItsSnapshot(isNewest: Bool) throws {
        let parent = try ArchivingMember(site, name: 1).run(1...3)
        let newest = try child(2, at: .end).run(11...12)
        let folder = try (isNewest ? newest : parent).folder
        for file in try folder.files() where file.kind == .snapshot {
            try site.storage.remove(folder.path(of: file))
        }
        #expect(try site.verify().isWell == !isNewest)
        #expect(site.refusal(.end).contains(isNewest ? "its snapshot is missing" : "restored 21"))
    }

    @Test func aClusterGetsOnlyItsOwnPast() throws {
        let parent = try ArchivingMember(site, name: 1).run(1...6)
        let own = try child(2, at: .index(9)).run(11...12, value: "b")
        let other = try ArchivingMember(site, name: 3, token: "other").run(1...20, value: "c")
        let lineage = own.lineage
        #expect(try site.state(.index(15), of: lineage).contentHash == own.hashes[15])
        #expect(try site.state(.index(9), of: lineage).contentHash == parent.hashes[9])
        #expect(site.refusal(.index(22), of: lineage).contains("diverged at index 9"))
        #expect(site.refusal(.index(50), of: lineage).contains("does not have that point"))
        #expect(site.refusal(.end, in: try other.folder.path, of: lineage).contains("nothing of"))
        #expect(site.refusal(.index(8), in: parent.walPath, of: lineage) == "restored 8")
        for log in [parent.walPath, other.walPath] {
            #expect(
                site.refusal(.end, in: log, of: lineage).contains("not known to be in the past"))
        }
    }

    // MARK: The raised revision

    private func restore(
        _ name: String, at point: RestorePoint, bump: Int64, _ choice: Restoration.HistoryChoice?
    ) throws -> LoadedSnapshot {
        try site.restore(point) {
            ($0.name, $0.initialCluster) = (name, "a=http://a:1,b=http://b:1,c=http://c:1")
            ($0.revisionBump, $0.history) = (bump, choice)
        }
    }

    /// Returns a stopped member whose archive has the revisions 4 to 19.
    private func sourceWithRevisions() throws -> String {
        let source = try ArchivingMember(site, name: 1)
        try source.switchV3On()
        defer { source.stop() }
        return try source.run(1...6).folder.path
    }

    @Test func oneFailedListingSkipsNoRaise() throws {
        _ = try sourceWithRevisions()
        site.storage.inject(StorageFault(.list, on: site.path, nth: 1, .fail(5)))
        #expect(throws: DumpError.self) { try site.restore(.revision(5)) { $0.revisionBump = 10 } }
    }

    /// The later folder is shorter, and its member has not seen the earlier one.
    @Test func anUnreadHeaderMergesNoHistories() throws {
        let old = try ArchivingMember(site, name: 1).run(1...3, archives: false).run(4...6)
        let folder = try old.folder
        old.stop()
        try site.storage.rename(folder.path, to: "/away")
        try ArchivingMember(site, name: 1).run(101...102, value: "b")
        try site.storage.rename("/away", to: folder.path)
        #expect(site.refusal(.end).contains(several))
        let first = folder.path(of: try #require(try folder.files().first))
        site.storage.inject(StorageFault(.open, on: first, nth: 1, .fail(5)))
        #expect(site.refusal(.end).contains(several))
        site.storage.inject(StorageFault(.open, on: first, repeats: true, .fail(5)))
        #expect(site.refusal(.end).contains("may have more than one history"))
    }

    @Test func aRaisedRevisionIsAboveAllThatTheArchiveHasSeen() throws {
        let folder = try sourceWithRevisions()
        let first = try site.restore(.revision(5)) { $0.revisionBump = 10 }
        #expect(first.image.v3.keys.revision == 25)
        let child = try ArchivingMember(site, name: 2, from: first).run(11...14).folder
        #expect(site.refusal(.revision(22)).contains("revision 19 before it, revision 28 after"))
        site.storage.inject(StorageFault(.list, on: child.name, nth: 1, .fail(5)))
        let second = try site.restore(.revision(5)) { ($0.source, $0.revisionBump) = (folder, 10) }
        #expect(second.image.v3.keys.revision == 45)
    }

    @Test(arguments: [RestorePoint.end, .revision(5)], [10, 1_000_000_000] as [Int64])
    func aMemberThatIsRestoredLateGetsTheSameState(_ point: RestorePoint, bump: Int64) throws {
        _ = try sourceWithRevisions()
        let first = try restore("a", at: point, bump: bump, nil)
        let running = try ArchivingMember(site, name: 2, from: first).run(11...14)
        #expect(try restore("c", at: point, bump: bump, nil).image.history == first.image.history)
        #expect(throws: DumpError.self) { try restore("c", at: .revision(6), bump: bump, nil) }

        // A cluster that does not run may be about to be restored again.
        running.stop()
        let error = #expect(throws: DumpError.self) { try restore("c", at: point, bump: bump, nil) }
        #expect(error?.description(for: ["x", "a b"]).contains("x 'a b' --history join") == true)
        #expect(try restore("c", at: point, bump: bump, .join).image.history == first.image.history)
        let again = try restore("c", at: point, bump: bump, .new).image
        #expect(try again.history == restore("a", at: point, bump: bump, nil).image.history)
        #expect(again.v3.keys.revision > running.state.v3.view.keys.revision)
    }
}
