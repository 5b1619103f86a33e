import RaftModel
import Storage
import StorageIO
import Testing

/// The bytes of `member/vote` and `member/mark`, as existing data dirs have them.
@Suite struct TwoSlotFilesTests {
    private static let member = MemberID(7)

    /// A file with these records, in hex, at the start of its slots.
    private static func file(sizeBytes: Int, slotBytes: Int, _ records: [String]) -> [UInt8] {
        var file = [UInt8](repeating: 0, count: sizeBytes)
        for (slot, record) in records.enumerated() {
            let digits = record.utf8.map { UInt8($0 < 0x3a ? $0 - 0x30 : $0 - 0x61 + 10) }
            for i in stride(from: 0, to: digits.count, by: 2) {
                file[slot * slotBytes + i / 2] = digits[i] << 4 | digits[i + 1]
            }
        }
        return file
    }

    @Test func voteRecordKeepsItsFormat() throws {
        let file = Self.file(
            sizeBytes: 8192, slotBytes: 4096,
            [
                "6b766420766f74650200000000000000020000000000000023f96f9562da2ae523f96f9562da2ae5"
                    + "f5bb3450",
                "6b766420766f746501000000000000000100000000000000000000000000000023f96f9562da2ae5"
                    + "24fdc0a2",
            ])
        let storage = SimulatedStorage(seed: 1)
        let member = MemberID(0xe52a_da62_956f_f923)
        var record = try VoteRecord.open("/vote", storage: storage, member: member)
        try record.store(term: 1, vote: .none)
        try record.store(term: 2, vote: member)
        #expect(storage.contents(of: "/vote") == file)
        let again = try VoteRecord.open("/vote", storage: storage, member: member)
        #expect(again.recalled?.term == 2 && again.recalled?.vote == member)
    }

    @Test func appliedIndexKeepsItsFormat() {
        let member = MemberID(0xe52a_da62_956f_f923)
        let file = Self.file(
            sizeBytes: 1024, slotBytes: 512,
            [
                "6d6172746368646b0100000000000000070000000000000023f96f9562da2ae50000000000000000"
                    + "000000000000000000000000000000000000000000000000eebfd8d6"
            ])
        #expect(CommitMark.file(applied: 7, by: member) == file)
    }

    @Test func commitMarkKeepsItsFormat() throws {
        let file = Self.file(
            sizeBytes: 4096, slotBytes: 512,
            [
                "6d6172746368646b010000000000000009000000000000000700000000000000c15c0289ec2d0a91"
                    + "67ec8e65a18debbe00002a36fe9c971700f2052a01000000cbe34d9d",
                "6d6172746368646b02000000000000000a000000000000000700000000000000c15c0289ec2d0a91"
                    + "67ec8e65a18debbe01002a36fe9c971700bca06501000000e62d0c33",
            ])
        let storage = SimulatedStorage(seed: 1)
        let values = (0...1).map { (i: Int64) -> CommitMark.Values in
            CommitMark.Values(
                commit: 9 + UInt64(i), syncTimeNanoseconds: 1_700_000_000_000_000_000 + i,
                syncedAt: .seconds(5 + i))
        }
        var mark = try CommitMark.open("/mark", storage: storage, memberID: Self.member)
        for values in values { mark.store(values) }
        #expect(storage.contents(of: "/mark") == file)
        storage.killProcess()
        let again = try CommitMark.open("/mark", storage: storage, memberID: Self.member)
        #expect(again.recalled == .exact(values[1]))
    }
}
