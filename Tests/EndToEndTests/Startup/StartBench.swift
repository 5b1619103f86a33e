import Foundation
import ProcessSupport
import TestSupport
import Testing

/// A folder and ports, on which one member after the other is started.
struct StartBench {
    let folder: TemporaryDirectory
    private var setup: MemberSetup

    init() throws {
        folder = try TemporaryDirectory()
        setup = try MemberSetup(in: folder)
        setup.logPath = folder.path("log")
    }

    /// Unpacks a data dir of `Fixtures/etcd` to `path` in the folder, and returns its whole path.
    @discardableResult
    func unpack(_ name: String, to path: String = "data") throws -> String {
        let target = folder.path(path)
        try FileManager.default.createDirectory(atPath: target, withIntermediateDirectories: true)
        let archive = ProcessSupport.packageFolder.appending(path: "Fixtures/etcd/\(name).tar.gz")
        try Invocation(["tar", "xzf", archive.path, "--strip-components", "1", "-C", target])
            .output()
        return target
    }

    private func start(_ flags: [String]) throws -> KvdProcess {
        try setup.start(adding: MemberSetup.fastTiming + flags)
    }

    /// Expects that `--check` passes, and that a start takes a write. Returns the output of both.
    @discardableResult
    func expectStart(
        _ flags: [String], then use: (HTTPConnection) throws -> Void = { _ in }
    ) throws -> [String] {
        let check = try start(flags + ["--check"])
        #expect(check.wait() == 0, "\(check.log)")
        let checked = check.log
        let member = try start(flags)
        try member.waitReady()
        try use(HTTPConnection(port: setup.clientPort))
        member.stop(SIGTERM)
        return [checked, member.log]
    }

    /// Expects that both `--check` and a start fail with `words` in their last two lines.
    func expectRefusal(_ flags: [String], _ words: String...) throws {
        for more in [["--check"], []] {
            let process = try start(flags + more)
            try waitUntil("an end; its log:\n\(process.log)") {
                !process.isRunning || process.log.contains("listening for client requests")
            }
            try #require(process.stop(SIGKILL) == 1, "\(process.log)")
            let end = process.log.split(separator: "\n").suffix(2).joined(separator: "\n")
            for word in words { #expect(end.contains(word), "\(more): \(process.log)") }
        }
    }

    /// The paths of everything in the folder but the servers' output.
    func contents() throws -> Set<String> {
        Set(try FileManager.default.subpathsOfDirectory(atPath: folder.path))
            .subtracting(["log"])
    }
}
