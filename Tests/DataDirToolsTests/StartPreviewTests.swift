import Cluster
import DataDirTools
import RaftModel
import StorageIO
import Testing

/// `--check` refuses the entries that stop a server. The tools still read such a log.
@Suite struct StartPreviewTests {
    private static func version(_ text: String) -> [UInt8] {
        Request(method: .put, path: Array(StorePath.version.utf8), value: Array(text.utf8))
            .encoded()
    }

    @Test(
        arguments: [
            (version("3.4.0"), nil), (version("4.0.0"), "needs a newer kvd"),
            ([0x22, 0], "is no command of this kvd"),
        ] as [([UInt8], String?)])
    func judgesAnEntryAsAStartDoes(data: [UInt8], problem: String?) throws {
        let member = try MemberFixture()
        try member.commit([Entry(term: 1, index: member.lastIndex + 1, data: data)])
        do throws(DumpError) {
            _ = try StartPreview(member.path, walPath: member.walPath, storage: member.storage)
            #expect(problem == nil)
        } catch {
            #expect(problem.map { error.description.contains($0) } == true, "\(error)")
        }
        #expect(try member.store().lines[0].hasPrefix("# index 2 "))
    }
}
