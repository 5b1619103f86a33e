import RaftModel
import StateRecovery
import Storage
import StorageIO
import Testing

/// A start notices that a log has lost its end.
@Suite struct AppliedIndexFileTests {
    private static let ids = WALMetadata(memberID: MemberID(1), clusterID: ClusterID(0xc1))
    private let storage = SimulatedStorage(seed: 1)

    /// The log ends at index 10.
    private func makeMember() throws -> DataDirectory<SimulatedStorage> {
        try Recovery.makeMember(Self.ids, on: storage, commit: 10)
    }

    private func check(_ directory: DataDirectory<SimulatedStorage>) throws {
        _ = try Recovery.start(directory, .forTests)
    }

    @Test func aLogThatEndsTooEarlyIsRefused() throws {
        let directory = try makeMember()
        let file = AppliedIndexFile(directory, of: Self.ids.memberID)
        #expect(try file.read() == 0)
        try check(directory)
        try file.write(10)
        try check(directory)
        try file.write(11)
        #expect(try file.read() == 11)
        do {
            try check(directory)
            Issue.record("entry 11 is missing")
        } catch let error as RecoveryError {
            #expect(
                error.description.contains("up to 11") && error.description.contains("--rejoin"))
        }
    }

    @Test func ignoresTheFileOfAnotherMember() throws {
        let directory = try makeMember()
        try AppliedIndexFile(directory, of: MemberID(2)).write(11)
        try check(directory)
    }

    /// Older kvds map the file, and use the boot id to tell how exact the index is.
    @Test func isCompatibleWithOlderKvds() throws {
        let directory = try makeMember()
        let member = Self.ids.memberID
        for index in [4, 5] as [UInt64] {
            var mark = try CommitMark.open(directory.markPath, storage: storage, memberID: member)
            for commit in 1...index { mark.store(CommitMark.Values(commit: commit)) }
            storage.killProcess()
            let file = AppliedIndexFile(directory, of: member)
            #expect(try file.read() == index)
            try file.write(7)
            let again = try CommitMark.open(directory.markPath, storage: storage, memberID: member)
            #expect(again.recalled == .older(CommitMark.Values(commit: 7)))
        }
    }
}
