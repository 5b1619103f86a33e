import Foundation
import ProcessSupport
import TestSupport
import Testing

/// kvd executes itself again with a setting for malloc.
@Suite struct HeapTuningTests {
    @Test(arguments: [
        ("glibc.malloc.top_pad=65536", 4 << 30, "tcache_count=512"),
        ("glibc.malloc.top_pad=65536", 128 << 20, "tcache_count=64"),
        ("glibc.malloc.tcache_count=9", 4 << 30, "tcache_count=9"),
    ])
    func itKeepsItsNameAndTheUsersSettings(given: String, limit: Int, wanted: String) throws {
        let cluster = try KvdCluster(size: 1)
        try cluster.start(
            0, adding: ["--max-memory-bytes=\(limit)"], environment: ["GLIBC_TUNABLES": given])
        try cluster.waitReady()
        let id = try #require(cluster.members[0]).processID
        func text(_ name: String) throws -> String {
            let file = try #require(FileHandle(forReadingAtPath: "/proc/\(id)/\(name)"))
            return String(decoding: try file.readToEnd() ?? Data(), as: UTF8.self)
        }
        let environment = try text("environ")
        #expect(environment.contains(given) && environment.contains(wanted))
        #expect(environment.components(separatedBy: "tcache_count").count == 2)
        #expect(try text("comm") == "kvd\n")
    }

    @Test func aConfigurationFromAPipeIsReadOnce() throws {
        let script = "echo 'misspelt-key: 1' | \"$0\" --check --config-file /dev/stdin"
        let outcome = try Invocation(["sh", "-c", script, ProcessSupport.executable("kvd").path])
            .run()
        #expect(outcome.output.contains("misspelt-key"))
    }
}
