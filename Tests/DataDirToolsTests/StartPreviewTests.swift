import Cluster
import DataDirTools
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import Testing

/// `--check` refuses what a start refuses, and the entries that stop a server.
@Suite struct StartPreviewTests {
    private static func version(_ text: String) -> [UInt8] {
        Request(method: .put, path: Array(StorePath.version.utf8), value: Array(text.utf8))
            .encoded()
    }

    @Test(
        arguments: [
            (version("3.4.0"), nil), (version("4.0.0"), "needs a newer kvd"),
            ([0x22, 0], "is not a supported command"),
        ] as [([UInt8], String?)])
    func judgesAnEntryAsAStartDoes(data: [UInt8], problem: String?) throws {
        let member = try MemberFixture()
        try member.commit([Entry(term: 1, index: member.lastIndex + 1, data: data)])
        do throws(RecoveryError) {
            _ = try StartPreview(member.path, walPath: member.walPath, storage: member.storage)
            #expect(problem == nil)
        } catch {
            #expect(problem.map { error.description.contains($0) } == true, "\(error)")
        }
        #expect(try member.store().lines[0].hasPrefix("# index 2 "))
    }

    private func refusal(of member: MemberFixture) -> String? {
        do throws(RecoveryError) {
            _ = try StartPreview(member.path, walPath: member.walPath, storage: member.storage)
            return nil
        } catch {
            return error.description
        }
    }

    @Test func refusesASnapshotOfAnotherCluster() throws {
        let member = try MemberFixture()
        try member.fill(3, second: 1)
        #expect(refusal(of: member) == nil)
        let image = member.state.image()
        let header = SnapshotHeader(
            image, member: member.member.id, cluster: ClusterID(0xbad), createdAt: 0)
        _ = try SnapshotSave(image, header, in: member.snapshots, pace: .unlimited).run()
        #expect(refusal(of: member)?.contains("belongs to cluster bad, but the log") == true)
    }

    @Test func namesADamagedSnapshotAndLeavesItInPlace() throws {
        let member = try MemberFixture(segmentBytes: 16 << 10)
        for second in 1...30 { try member.fill(10, second: Int64(second)) }
        try member.makeSnapshot()
        let names = try member.snapshots.list()
        let path = member.snapshots.path(of: try #require(names.first))
        try member.storage.open(path, for: .updating).write([1, 2, 3, 4], at: 200)
        #expect(refusal(of: member) == nil)
        try member.storage.remove("\(member.walPath)/\(WALSegmentName(sequence: 0, firstIndex: 0))")
        let text = try #require(refusal(of: member))
        #expect(text.contains("is missing") && text.contains("Skipped: \(path)"))
        #expect(try member.snapshots.list() == names)
    }
}
