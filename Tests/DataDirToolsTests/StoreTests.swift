import Cluster
import DataDirTools
import Foundation
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import TestSupport
import Testing

@Suite struct StoreTests {
    private static func hash(_ state: MemberState) -> String {
        let digits = String(state.contentHash, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }

    @Test func listsTheCommittedLogWithAndWithoutASnapshot() throws {
        let member = try MemberFixture()
        try member.fill(10, second: 1)
        #expect(try member.store().text.contains("hash \(Self.hash(member.state))"))
        try member.makeSnapshot()
        try member.fill(5, second: 2)
        let captured = try member.store()
        #expect(captured.lines[0].hasPrefix("# index 18 (term 1)"))
        #expect(captured.lines[0].contains("hash \(Self.hash(member.state))"))
        #expect(captured.text.contains("\"value 4 of second 2\""))
        #expect(captured.text.contains("\"value 9 of second 1\""))
    }

    /// The member was killed after it answered and before it wrote the new commit index.
    @Test func aSoleVoterHasCommittedWhatItSaved() throws {
        let member = try MemberFixture()
        try member.save([member.put("answered", "x")])
        #expect(try member.store().text.contains("answered"))
    }

    @Test(arguments: [true, false])
    func oneOfTwoVotersHasNot(isAdditionCommitted: Bool) throws {
        let member = try MemberFixture()
        let addition = member.addition()
        if isAdditionCommitted { try member.commit(addition) } else { try member.save(addition) }
        try member.save([member.put("uncommitted", "x")])
        #expect(try !member.store().text.contains("uncommitted"))
    }

    @Test func listsTheStoreAtAnEarlierIndexOrTime() throws {
        let member = try MemberFixture()
        var hashes: [UInt64: String] = [:]
        for second in 1...6 {
            try member.fill(4, second: Int64(second))
            hashes[member.lastIndex] = Self.hash(member.state)
            if second == 2 || second == 4 { try member.makeSnapshot() }
        }
        for (index, hash) in hashes {
            let captured = try member.store(.index(index))
            #expect(captured.lines[0].hasPrefix("# index \(index) "))
            #expect(captured.lines[0].contains("hash \(hash)"))
        }
        // A time between two SYNCs includes everything before the second one.
        let time = MemberFixture.startTime + 3_500_000_000
        #expect(try member.store(.time(time)).lines[0].hasPrefix("# index 20 "))
        #expect(
            try member.store(RestorePoint(index: nil, time: "1700000003")).lines[0].hasPrefix(
                "# index 20 "))
        let late = #expect(throws: DumpError.self) { try member.store(.index(1000)) }
        #expect(late?.description.contains("index 1000 is not known to be committed") == true)
        #expect(throws: DumpError.self) { try RestorePoint(index: 3, time: "1700000003") }
        #expect(throws: DumpError.self) { try RestorePoint(index: nil, time: "yesterday") }
    }

    /// A mistyped year must not restore an empty store.
    @Test func refusesATimeBeforeTheLog() throws {
        let member = try MemberFixture()
        try member.commit([member.put("a", "1")])
        let time = RestorePoint.time(MemberFixture.startTime)
        let none = #expect(throws: DumpError.self) { try member.store(time) }
        #expect(none?.description.contains("at 2023-11-14T22:13:20Z cannot be determined") == true)
        #expect(none?.description.contains("it has no times") == true)
        try member.fill(3, second: 1)
        let early = #expect(throws: DumpError.self) { try member.store(time) }
        #expect(early?.description.contains("begin at 2023-11-14T22:13:21Z") == true)
        let target = "\(member.directory.path)/new"
        var restoration = restoration(member.path, target, "a")
        restoration.restorePoint = time
        #expect(throws: DumpError.self) { try run(restoration) }
        #expect(try member.storage.kind(of: target) == nil)
        let second = try member.store(.time(MemberFixture.startTime + 1_000_000_000))
        #expect(second.lines[0].hasPrefix("# index \(member.lastIndex) "))
    }

    @Test func passesOverADamagedSnapshot() throws {
        let member = try MemberFixture()
        try member.fill(10, second: 1)
        try member.makeSnapshot()
        let name = try #require(try member.snapshots.list().first)
        let file = try member.storage.open(member.snapshots.path(of: name), for: .updating)
        let place = try file.sizeBytes() / 2
        let byte = try file.read(count: 1, at: place)
        try file.write([byte[0] ^ 0x40], at: place)
        #expect(try member.store().text.contains("hash \(Self.hash(member.state))"))
        let verified = try member.verify()
        #expect(!verified.isWell)
        #expect(verified.text.contains("\(name): DAMAGED: "))
    }

    @Test func statFailsIfTheOnlySnapshotIsDamaged() throws {
        let member = try MemberFixture()
        try member.fill(10, second: 1)
        let target = "\(member.directory.path)/new"
        _ = try run(restoration(member.path, target, "a"))
        let snapshots = SnapshotDirectory("\(target)/member/snap", storage: member.storage)
        let path = try snapshots.path(of: #require(snapshots.list().first))
        try member.storage.open(path, for: .updating).truncate(sizeBytes: 100)
        let report = try Captured.run { output, progress throws(DumpError) in
            try MemberReport.run(target, isJSON: false, PosixStorage(), output, progress)
        }
        #expect(!report.isWell && report.text.contains("refused"))
    }

    /// The archive was switched on late, so it lacks the first segments.
    @Test func readsAPurgedSnapshotFromTheArchive() throws {
        let member = try MemberFixture(segmentBytes: 16 << 10)
        let archive = "\(member.directory.path)/archive"
        for second in 1...30 { try member.fill(10, second: Int64(second)) }
        try member.makeSnapshot()
        let name = try #require(try member.snapshots.list().first)
        let snapshot = try member.storage.open(member.snapshots.path(of: name), for: .reading)
        try member.storage.createDirectories(archive)
        try member.storage.open("\(archive)/\(name)", for: .replacing)
            .write(snapshot.read(count: snapshot.sizeBytes(), at: 0), at: 0)
        try member.fill(10, second: 31)
        let (index, hash) = (member.lastIndex, Self.hash(member.state))
        try member.fill(10, second: 32)
        try member.makeSnapshot()
        _ = try member.snapshots.purge(keeping: 1)
        try member.storage.remove("\(member.walPath)/\(WALSegmentName(sequence: 0, firstIndex: 0))")
        #expect(try member.store(.index(index), archive: archive).lines[0].contains("hash \(hash)"))
    }

    @Test func readsReleasedSegmentsFromTheArchive() throws {
        let member = try MemberFixture(segmentBytes: 16 << 10)
        var hashes: [UInt64: String] = [:]
        for second in 1...60 {
            try member.fill(10, second: Int64(second))
            hashes[member.lastIndex] = Self.hash(member.state)
        }
        try member.makeSnapshot()
        let segments = try member.storage.list(member.walPath).compactMap(WALSegmentName.init)
        try #require(segments.count > 3)
        let archive = "\(member.directory.path)/archive"
        for segment in segments.dropLast() {
            _ = try LogArchive(archive, storage: member.storage).add(
                segment, from: member.walPath)
            try member.storage.remove("\(member.walPath)/\(segment)")
        }
        for (index, hash) in hashes {
            let captured = try member.store(.index(index), archive: archive)
            #expect(captured.lines[0].contains("hash \(hash)"), "index \(index)")
        }
        #expect(throws: DumpError.self) { try member.store(.index(20)) }
        #expect(try member.store().lines[0].hasPrefix("# index \(member.lastIndex) "))
        #expect(throws: DumpError.self) { try member.store(archive: "/nowhere") }
    }

    // MARK: Backup and restore

    private func backup(_ member: MemberFixture, _ file: String) throws -> Captured {
        var backup = Backup()
        (backup.directory, backup.file, backup.now) = (member.path, file, 1)
        let made = backup
        return try Captured.run { output, progress throws(DumpError) in
            try made.run(PosixStorage(), output, progress)
        }
    }

    private func restoration(_ from: String, _ to: String, _ name: String) -> Restoration {
        var restoration = Restoration()
        (restoration.source, restoration.target, restoration.name) = (from, to, name)
        restoration.initialCluster = "a=http://127.0.0.1:9001,b=http://127.0.0.1:9002"
        restoration.token = "new"
        return restoration
    }

    private func run(_ restoration: Restoration) throws -> Captured {
        try Captured.run { output, progress throws(DumpError) in
            try restoration.run(PosixStorage(), output, progress)
        }
    }

    /// Only `member/history` records the forced start yet. Entries up to it are the parent's.
    @Test(arguments: [0, 1] as [UInt64])
    func aBackupKnowsAForcedStartBeforeTheLogDoes(entriesSince: UInt64) throws {
        let member = try MemberFixture()
        try member.fill(3, second: 1)
        let parent = member.state.history
        let forced = parent.child(.forced, index: member.lastIndex - entriesSince, revision: 1)
        try HistoryFile(in: "\(member.path)/member", storage: member.storage)
            .save(HistoryClaim(of: member.member.id, .settled, in: forced))
        let file = "\(member.directory.path)/backup"
        _ = try backup(member, file)
        let saved = try LoadedSnapshot.read(file, storage: member.storage).image.history
        #expect(saved == (entriesSince > 0 ? forced : parent))
    }

    @Test(arguments: ["backup", "monday.snap"]) func backupVerifyRestore(name: String) throws {
        let member = try MemberFixture()
        try member.fill(50, second: 1)
        let file = "\(member.directory.path)/\(name)"
        let said = try backup(member, file).text
        #expect(said.contains("index 52 (term 1)"))
        #expect(said.contains("hash \(Self.hash(member.state))"))
        #expect(try member.verify(file).isWell)
        // An existing file is not replaced, and no temporary file is left.
        #expect(throws: DumpError.self) { try backup(member, file) }
        #expect(try !member.storage.list(member.directory.path).contains("\(name).tmp"))

        var hashes: Set<String> = []
        for name in ["a", "b"] {
            let target = "\(member.directory.path)/new-\(name)"
            let restored = try run(restoration(file, target, name))
            #expect(try member.verify(target).isWell)
            hashes.insert(String(try #require(restored.text.split(separator: " ").last)))
            try checkStart(target, name, of: member)
        }
        #expect(hashes.count == 1)
        let again = #expect(throws: DumpError.self) {
            try run(restoration(file, "\(member.directory.path)/new-a", "a"))
        }
        #expect(again?.description.contains("is not empty") == true)
        let unknown = #expect(throws: DumpError.self) {
            try run(restoration(file, "\(member.directory.path)/new-c", "c"))
        }
        #expect(unknown?.isUsage == true)
    }

    /// Reads the new data dir like a start.
    private func checkStart(_ target: String, _ name: String, of old: MemberFixture) throws {
        let members = try InitialCluster("a=http://127.0.0.1:9001,b=http://127.0.0.1:9002")
            .makeMembers(token: "new")
        let own = try #require(members.first { $0.name == name })
        let snapshots = SnapshotDirectory("\(target)/member/snap", storage: old.storage)
        let snapshot = try #require(try snapshots.list().first)
        #expect((snapshot.index, snapshot.term) == (52, 1))
        let (wal, log) = try WAL.recover(
            in: "\(target)/member/wal", storage: old.storage,
            from: WALSnapshotRecord(index: snapshot.index, term: snapshot.term),
            expecting: WALMetadata(
                memberID: own.id, clusterID: ClusterID(members: members.map(\.id))))
        #expect(log.hardState == HardState(term: 1, vote: .none, commit: 52))
        #expect(log.entries.isEmpty)
        #expect(log.report.cut == nil)
        let reader = try snapshots.open(snapshot)
        var decoder = StateDecoder()
        while let piece = try reader.next() { try decoder.append(piece) }
        let image = try decoder.finish(
            index: reader.header.index, term: reader.header.term,
            confState: reader.header.confState, clusterTime: reader.header.clusterTime)
        let state = MemberState()
        state.restore(image, monotonic: 0)
        #expect(state.membership.ids == members.map(\.id))
        #expect(state.membership.members.map(\.peerURLs) == members.map(\.peerURLs))
        #expect(reader.header.confState.members == members.map(\.id))
        #expect(state.membership.removed.isEmpty)
        // The member can continue from there.
        _ = state.apply(
            Entry(term: 2, index: 53, data: []), monotonic: 0, wall: 0)
        try wal.append(
            hardState: nil, entries: [Entry(term: 2, index: 53, data: [])])
        try wal.close()
    }

    @Test func restoresTheKeysAtAnIndex() throws {
        let member = try MemberFixture()
        try member.fill(20, second: 1)
        try member.fill(3, second: 2)
        let target = "\(member.directory.path)/new"
        var restoration = restoration(member.path, target, "a")
        restoration.restorePoint = .index(22)
        _ = try run(restoration)
        var dump = StoreDump()
        (dump.directory, dump.path, dump.showsValues) = (target, "/1", true)
        let made = dump
        let restored = try Captured.run { output, progress throws(DumpError) in
            try made.run(PosixStorage(), output, progress)
        }
        let expected = try member.store(.index(22))
        #expect(restored.lines.dropFirst() == expected.lines.dropFirst())
        #expect(restored.lines.count == 22)
    }

    // MARK: Export

    @Test func anExportNamesTheKeysThatItChanges() throws {
        let member = try MemberFixture()
        try member.commit([member.put("right", "\u{FFFD}")])
        var latin = member.put("d/latin", "~")
        latin.data.replace([UInt8(ascii: "~")], with: [0xE9])
        try member.commit([latin])
        var export = EtcdExport()
        (export.directory, export.target) = (member.path, "\(member.directory.path)/etcd")
        let report = try Captured.run { [export] output, progress throws(DumpError) in
            try export.run(PosixStorage(), output, progress)
        }
        #expect(report.lines[1...] == [#""/d/latin" has bytes that are not UTF-8, and is changed"#])
    }

    @Test func exportsADataDirForEtcd() throws {
        let member = try MemberFixture()
        try member.fill(19, second: 1)
        try member.commit(member.addition())
        try member.save([member.put("tail", "x")])
        let target = "\(member.directory.path)/etcd"
        var export = EtcdExport()
        (export.directory, export.target) = (member.path, target)
        let made = export
        _ = try Captured.run { output, progress throws(DumpError) in
            try made.run(PosixStorage(), output, progress)
        }
        let log = try LogReader.read(
            "\(target)/member/wal", storage: member.storage,
            from: WALSnapshotRecord(index: 22, term: 1), expecting: member.metadata)
        #expect(log.report.writer == .etcd2)
        #expect(log.report.cut == nil)
        #expect(log.hardState == HardState(term: 1, vote: member.member.id, commit: 22))
        #expect(log.entries.map(\.index) == [23])
        // etcd 2 reads to the end of the file, so nothing may follow the last record.
        let segment = try #require(try member.storage.list("\(target)/member/wal").first)
        #expect(segment == "0000000000000000-0000000000000000.wal")
        let size = try member.storage.open("\(target)/member/wal/\(segment)", for: .reading)
            .sizeBytes()
        #expect(log.report.bytes == size)
        #expect(try member.verify(target).isWell)
    }

    enum Flaw: CaseIterable { case truncated, rejoining, void }

    private func member(with flaw: Flaw) throws -> MemberFixture {
        let member = try MemberFixture()
        try member.fill(3, second: 1)
        let directory = "\(member.path)/member"
        guard flaw == .truncated else {
            let note: DataDirectoryNote = flaw == .void ? .stateIsVoid : .rejoining
            _ = try member.storage.open("\(directory)/\(note.rawValue)", for: .creating)
            return member
        }
        let mark = CommitMark.file(applied: member.lastIndex + 1, by: member.member.id)
        try member.storage.open("\(directory)/mark", for: .creating).write(mark, at: 0)
        return member
    }

    /// The export has the member's id, and nothing that keeps it from voting or serving.
    @Test(arguments: Flaw.allCases) func aFlawedMemberIsNotExported(_ flaw: Flaw) throws {
        let member = try member(with: flaw)
        var export = EtcdExport()
        (export.directory, export.target) = (member.path, "\(member.directory.path)/etcd")
        func run() throws -> Captured {
            try Captured.run { [export] output, progress throws(DumpError) in
                try export.run(PosixStorage(), output, progress)
            }
        }
        let error = #expect(throws: DumpError.self) { try run() }
        #expect(error?.description.contains("before the export") == true)
    }

    @Test func aLogAloneShowsThatItLacksEntries() throws {
        let member = try MemberFixture()
        try member.fill(3, second: 1)
        let log = "\(member.directory.path)/log"
        try member.storage.rename(member.walPath, to: log)
        _ = try member.storage.open("\(log)/.needs-member", for: .creating)
        var backup = Backup()
        (backup.directory, backup.file) = (log, "\(member.directory.path)/backup")
        let saved = try Captured.run { [backup] output, progress throws(DumpError) in
            try backup.run(PosixStorage(), output, progress)
        }
        #expect(saved.text.contains("may be missing"), "\(saved.text)")
        let stat = try Captured.run { output, progress throws(DumpError) in
            try MemberReport.run(log, isJSON: false, PosixStorage(), output, progress)
        }
        #expect(stat.text.contains("refused without its data dir"), "\(stat.text)")
    }

    @Test(arguments: [false, true]) func aRestoreIsNotMixedWithTheOldLog(hasSameIDs: Bool) throws {
        let member = try MemberFixture()
        try member.fill(3, second: 1)
        var (backup, restoration) = (Backup(), Restoration())
        (restoration.source, restoration.target) = (member.path, "\(member.directory.path)/new")
        (restoration.name, restoration.initialCluster) = ("m1", "m1=http://127.0.0.1:7002")
        if hasSameIDs {
            (restoration.token, restoration.initialCluster) = (
                "fixture", "m1=http://127.0.0.1:7001"
            )
        }
        _ = try Captured.run { [restoration] output, progress throws(DumpError) in
            try restoration.run(PosixStorage(), output, progress)
        }
        try member.fill(3, second: 2)
        (backup.directory, backup.walDirectory) = (restoration.target, member.walPath)
        backup.file = "\(member.directory.path)/backup"
        let error = #expect(throws: DumpError.self) {
            try Captured.run { [backup] output, progress throws(DumpError) in
                try backup.run(PosixStorage(), output, progress)
            }
        }
        let reason = hasSameIDs ? "is from a restore" : "belongs to cluster"
        #expect(error?.description.contains(reason) == true)
    }

    @Test(arguments: Flaw.allCases) func aCopyOfAFlawedMemberHasANote(_ flaw: Flaw) throws {
        let member = try member(with: flaw)
        var (backup, restoration) = (Backup(), Restoration())
        (backup.directory, backup.file) = (member.path, "\(member.directory.path)/backup")
        (restoration.source, restoration.target) = (member.path, "\(member.directory.path)/new")
        (restoration.name, restoration.initialCluster) = ("m1", "m1=http://127.0.0.1:7001")
        let saved = try Captured.run { [backup] output, progress throws(DumpError) in
            try backup.run(PosixStorage(), output, progress)
        }
        let restored = try Captured.run { [restoration] output, progress throws(DumpError) in
            try restoration.run(PosixStorage(), output, progress)
        }
        for captured in [saved, restored] {
            #expect(captured.lines[0].hasPrefix("\(member.path): "), "\(captured.text)")
        }
        (backup.file, backup.isJSON) = ("\(member.directory.path)/second", true)
        let json = try Captured.run { [backup] output, progress throws(DumpError) in
            try backup.run(PosixStorage(), output, progress)
        }
        #expect(json.text.contains(#""notes":[""#))
    }

    // MARK: Beside a running server

    /// Reads repeatedly while a writer appends, rotates and removes segments. No unfinished write
    /// may look like damage.
    @Test func besideAWriter() async throws {
        let member = try MemberFixture(segmentBytes: 32 << 10)
        try member.fill(10, second: 1)
        let path = member.path
        let isDone = Flag()
        let reader = Task.detached { () throws -> Int in
            var count = 0
            while !isDone.isSet || count == 0 {
                let captured = try LogDumpTests.dump(path) { $0.showsOnlySummary = true }
                guard captured.isWell else {
                    Issue.record("reported as damage: \(captured.text)")
                    break
                }
                let verified = try Captured.run { output, progress throws(DumpError) in
                    try Verification.run(path, PosixStorage(), output, progress)
                }
                if !verified.isWell { Issue.record("\(verified.text)") }
                let preview = try StartPreview(
                    path, walPath: "\(path)/member/wal", storage: PosixStorage())
                #expect(preview.lostIndex == nil)
                var dump = StoreDump()
                dump.directory = path
                let made = dump
                _ = try Captured.run { output, progress throws(DumpError) in
                    try made.run(PosixStorage(), output, progress)
                }
                count += 1
            }
            return count
        }
        for second in 2..<60 {
            try member.fill(30, second: Int64(second))
            guard second % 10 == 0 else { continue }
            try member.makeSnapshot()
            let segments = try member.storage.list(member.walPath).compactMap(WALSegmentName.init)
            for segment in segments.dropLast(2) {
                try member.storage.remove("\(member.walPath)/\(segment)")
            }
        }
        isDone.set()
        #expect(try await reader.value > 0)
        #expect(try member.store().text.contains("hash \(Self.hash(member.state))"))
    }
}
