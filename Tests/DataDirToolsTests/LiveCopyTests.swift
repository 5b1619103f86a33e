import Cluster
import Foundation
import V2Store
import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import Testing

@testable import DataDirTools

/// `--force-new-cluster`, `restore` and `verify` open a copy of a running member's dir.
@Suite struct LiveCopyTests {
    /// The files of a data dir. Each use gets a disk of its own.
    private struct Copy {
        var files: [String: [UInt8]]

        init(_ files: [String: [UInt8]]) { self.files = files }

        /// Copies the dir of a member that does nothing meanwhile.
        init(_ member: WritingMember) throws {
            var copier = DirectoryCopier(member, .cp, seed: 1, busyPercent: 0)
            try copier.run()
            files = copier.files
        }

        func disk() throws -> SimulatedStorage {
            let storage = SimulatedStorage(seed: 1)
            for name in ["wal", "snap"] { try storage.createDirectories("/data/member/\(name)") }
            for (path, bytes) in files { storage.replaceContents(of: path, with: bytes) }
            return storage
        }

        func verify() throws -> Captured {
            let storage = try disk()
            do throws(DumpError) {
                return try Captured.run { output, progress throws(DumpError) in
                    try Verification.run("/data", storage, output, progress)
                }
            } catch {
                // All listed segments can vanish.
                return Captured(text: "\(error)", isWell: false)
            }
        }

        func restore() throws -> SavedState {
            try SavedState.load("/data", wal: nil, archive: nil, try disk(), .init(nil))
        }
    }

    private static func start(
        _ storage: SimulatedStorage, forced: Bool = false, rejoins: Bool = false
    ) throws -> Recovery<SimulatedStorage> {
        storage.killProcess()
        var options = WritingMember.options
        (options.forcesNewCluster, options.rejoins) = (forced, rejoins)
        return try Recovery.run(try DataDirectory.open("/data", storage: storage), options) {
            _ throws(RecoveryError) in
            throw RecoveryError("etcdserver", "the log is empty")
        } failure: {
            $0
        }
    }

    /// Forces a new cluster, restarts it without the flag, and returns its state.
    private static func force(_ copy: Copy) throws -> MemberState {
        let storage = try copy.disk()
        _ = try start(storage, forced: true)
        let found = try start(storage)
        for entry in found.log.entries { _ = found.state.apply(entry, monotonic: 0, wall: 0) }
        #expect(found.state.membership.ids == [WritingMember.ids.memberID])
        return found.state
    }

    /// Returns the index up to which the state has the keys of all entries.
    private static func lastKey(_ state: MemberState) -> UInt64 {
        var listing = NodeListing()
        listing.prefix = Array("/1".utf8)
        let text = try? Captured.run { output, _ throws(DumpError) in
            listing.write(state.image().store, to: output)
            return true
        }.text
        let keys = Set((text ?? "").matches(of: /\/1\/(\d+)/).compactMap { UInt64($0.1) })
        // The first two entries add the members.
        return (3...).first { !keys.contains($0) }.map { $0 - 1 } ?? 0
    }

    /// `KVD_COPIES` sets another number of seeds.
    @Test func aCopyHasAllThatWasAcknowledgedBeforeIt() throws {
        let count = ProcessInfo.processInfo.environment["KVD_COPIES"].flatMap { UInt64($0) } ?? 160
        var signs: [String: UInt64] = [:]
        for seed in 0..<count {
            var random = SplitMix64(seed: seed)
            let tool = DirectoryCopier.Tool.allCases[Int(seed % 4)]
            let member = try WritingMember(snapshotsMax: 1 + random.below(5))
            for _ in 0..<random.below(80) { try member.step(&random) }
            let acknowledged = member.acknowledged
            var copier = DirectoryCopier(
                member, tool, seed: random.next(), busyPercent: 5 + random.below(60))
            try copier.run()
            let text = try check(copier, has: acknowledged, "\(tool), seed \(seed)")
            for sign in ["gap", "later than the log", "had applied", "DAMAGED"]
            where text.contains(sign) { signs[sign, default: 0] += 1 }
        }
        #expect(signs.count == 4 && signs["DAMAGED", default: 0] < count / 4, "\(signs)")
    }

    /// Returns the text of `verify`.
    private func check(
        _ copier: DirectoryCopier, has acknowledged: UInt64, _ run: String
    ) throws -> String {
        let copy = Copy(copier.files)
        let verified = try copy.verify()
        let comment: Comment = "\(run), \(acknowledged) acknowledged:\n\(verified.text)"
        let (forced, restored) = (try? Self.force(copy), try? copy.restore())
        guard verified.isWell else {
            #expect(forced == nil, comment)
            // The member has removed a file that the copied snapshots need.
            #expect(copier.hasMissedFile || Self.logBeginsAfterSnapshots(copy), comment)
            if let restored { #expect(Self.lastKey(restored.state) >= acknowledged, comment) }
            return verified.text
        }
        let last = Self.lastKey(try #require(forced, comment))
        #expect(Self.lastKey(try #require(restored, comment).state) == last, comment)
        if last < acknowledged {
            #expect(copier.hasMissedFile && verified.text.contains("as vanished"), comment)
            #expect(restored?.notes.isEmpty == false, comment)
        }
        // A plain start goes on in the old cluster, so it must have all that the dir speaks of.
        if let plain = try? Self.start(try copy.disk()) {
            let directory = try DataDirectory.open("/data", storage: try copy.disk())
            let applied = try AppliedIndexFile(directory, of: WritingMember.ids.memberID).read()
            #expect(plain.log.lastIndex >= applied, comment)
            #expect(plain.log.hardState.term >= plain.vote.recalled?.term ?? 0, comment)
        }
        return verified.text
    }

    private static func logBeginsAfterSnapshots(_ copy: Copy) -> Bool {
        let names = copy.files.keys.compactMap { $0.split(separator: "/").last.map(String.init) }
        let first = names.compactMap { WALSegmentName($0)?.firstIndex }.min() ?? 0
        return first > names.compactMap { SnapshotName($0)?.index }.max() ?? 0
    }

    /// Returns a member with 20 batches, and the offset of the eleventh.
    private func memberWithBatches() throws -> (WritingMember, middle: Int) {
        let member = try WritingMember()
        for _ in 1...10 { try member.write() }
        let middle = member.end.offset
        for _ in 1...10 { try member.write() }
        try member.noteApplied()
        return (member, middle)
    }

    @Test func aPlainStartRefusesAGapAndForceKeepsTheOldLog() throws {
        let (member, middle) = try memberWithBatches()
        var copy = try Copy(member)
        let gap = middle..<(middle / 512 + 2) * 512
        copy.files[member.end.path]?.replaceSubrange(gap, with: gap.map { _ in 0 })
        let storage = try copy.disk()
        #expect(throws: RecoveryError.self) { try Self.start(storage) }
        #expect(try Self.start(storage, forced: true).log.lastIndex == 14)
        let old = member.end.path.replacing("/wal/", with: "/wal.copied-1/")
        #expect(storage.contents(of: old) == copy.files[member.end.path])
        #expect(try copy.restore().notes.first?.hasPrefix("the data ends at index 13;") == true)
    }

    /// The note stays until the member's next start.
    @Test func aCopyOfAMemberThatHasJoinedIsForced() throws {
        let (member, middle) = try memberWithBatches()
        var copy = try Copy(member)
        let gap = middle..<(middle / 512 + 2) * 512
        copy.files[member.end.path]?.replaceSubrange(gap, with: gap.map { _ in 0 })
        let storage = try copy.disk()
        let directory = DataDirectory.unlocked(
            "/data", storage: storage, walPath: "/data/member/wal")
        try directory.leave(.joining)
        try AppliedIndexFile(directory, of: Self.start(Copy(member).disk()).log.metadata.memberID)
            .write(5)
        #expect(try Self.start(storage, forced: true).log.lastIndex == 14)
    }

    /// The reader has passed the writer inside one write.
    @Test func aHalfReadBatchEndsTheCopy() throws {
        let (member, middle) = try memberWithBatches()
        var copy = try Copy(member)
        let unread = (middle + 200)..<member.end.offset
        copy.files[member.end.path]?.replaceSubrange(unread, with: unread.map { _ in 0 })
        #expect(throws: RecoveryError.self) { try Self.start(try copy.disk()) }
        #expect(try copy.verify().isWell)
        #expect(Self.lastKey(try Self.force(copy)) == 13)
        #expect(Self.lastKey(try copy.restore().state) == 13)
    }

    @Test func damageIsNotTakenForACopy() throws {
        let (member, _) = try memberWithBatches()
        let (path, end) = member.end
        try member.write()
        let whole = try Copy(member)
        var random = SplitMix64(seed: 1)
        for trial in 0..<150 {
            var bytes = try #require(whole.files[path])
            let offset = random.below(end - 1024)
            let sector = (offset / 512 * 512)..<(offset / 512 * 512 + 512)
            switch trial % 4 {
            case 0: bytes[offset] ^= 1 << UInt8(random.below(8))
            case 1: bytes.replaceSubrange(sector, with: sector.map { _ in 0 })
            case 2: for place in sector { bytes[place] = UInt8(random.below(256)) }
            default: bytes.removeLast(bytes.count - sector.upperBound)
            }
            var copy = whole
            copy.files[path] = bytes
            let comment: Comment = "damage \(trial % 4) at \(offset)"
            #expect(try !copy.verify().isWell, comment)
            #expect(throws: RecoveryError.self, comment) { try Self.force(copy) }
            #expect(throws: DumpError.self, comment) { try copy.restore() }
        }
    }

    /// The copier had read the start of the last segment when the member began to reuse the file.
    @Test func aRecycledSegmentIsNoTornWrite() throws {
        let (member, middle) = try memberWithBatches()
        let path = member.end.path
        var copy = try Copy(member)
        copy.files[member.directory.markPath] = nil
        while member.end.path == path || member.end.offset < 12_000 { try member.write() }
        let read = (middle / 512 + 1) * 512
        let later = member.storage.contents(of: member.end.path)
        copy.files[path]?.replaceSubrange(read..., with: later[read...])
        #expect(try !copy.verify().isWell)
        #expect(throws: RecoveryError.self) { try Self.force(copy) }
        #expect(throws: DumpError.self) { try copy.restore() }
    }

    /// The copier took `vote` before an election, then the log, and `mark` after more writes.
    @Test func rejoiningKeepsTheVoteInTheLog() throws {
        let (member, _) = try memberWithBatches()
        let (vote, mark) = (member.directory.votePath, member.directory.markPath)
        let early = member.storage.contents(of: vote)
        try member.elect()
        var copy = try Copy(member)
        try member.write()
        try member.noteApplied()
        (copy.files[vote], copy.files[mark]) = (early, member.storage.contents(of: mark))
        let found = try Self.start(try copy.disk(), rejoins: true)
        #expect(found.isRejoining)
        #expect(found.log.hardState.term == member.term)
        #expect(found.log.hardState.vote == WritingMember.ids.memberID)
    }
}
