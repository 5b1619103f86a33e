import Foundation
import Logging
import ProcessSupport
import TestSupport
import Testing

@testable import LogOutput

@Suite struct LogFileTests {
    private let folder: TemporaryDirectory

    init() throws { folder = try TemporaryDirectory() }

    private func names() throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: folder.url.path).sorted()
    }

    private func text(_ name: String) throws -> String {
        try String(contentsOfFile: folder.path(name), encoding: .utf8)
    }

    private func create(_ name: String, _ text: String = "old\n") throws {
        try text.write(toFile: folder.path(name), atomically: false, encoding: .utf8)
    }

    @Test func appendsJSONLinesWithEtcdsFields() throws {
        try create("etcd.log")
        let file = try LogFile(path: folder.path("etcd.log"), rotation: nil)
        let sink = LogSink([.file(file)], format: .json)
        let message = "a \"key\"\n\u{1b}<é>"
        LogOutput.logger("raft", levels: LogLevels(), sink: sink)
            .warning("\(message)", metadata: ["origin": "x y"])
        let lines = try text("etcd.log").split(separator: "\n")
        try #require(lines.count == 2 && lines[0] == "old")
        var fields = try JSONDecoder().decode([String: String].self, from: Data(lines[1].utf8))
        let time = fields.removeValue(forKey: "ts") ?? ""
        #expect(time.wholeMatch(of: /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}(Z|[+-]\d{4})/) != nil)
        let caller = fields.removeValue(forKey: "caller")
        #expect(caller?.contains("LogFileTests.swift:") == true)
        #expect(fields == ["level": "warn", "logger": "raft", "msg": message, "origin": "x y"])
    }

    @Test func aConsoleLineHasColumnsThatAMessageCannotForge() {
        let record = LogRecord(
            time: timespec(), level: .notice, package: "raft", message: "a\tb\nc",
            metadata: ["k": "v"], caller: "F.swift:1")
        let line = String(decoding: LogFormat.console.line(record), as: UTF8.self)
        let columns = line.split(separator: "\t").dropFirst()
        #expect(columns == ["info", "raft", "F.swift:1", #"a\u0009b\u000ac"#, "{\"k\":\"v\"}\n"])
    }

    @Test func rotationKeepsEveryLineOfSeveralThreads() throws {
        var rotation = LogRotation()
        rotation.bytesMax = 500
        let file = try LogFile(path: folder.path("etcd.log"), rotation: rotation)
        DispatchQueue.concurrentPerform(iterations: 1000) { file.write(Array("\($0)\n".utf8)) }
        let texts = try names().map(text)
        #expect(texts.count >= 8 && texts.allSatisfy { $0.utf8.count <= 500 })
        let numbers = texts.joined().split(separator: "\n").compactMap { Int($0) }
        #expect(numbers.sorted() == Array(0..<1000))
    }

    @Test func rotationTidiesByItself() throws {
        var rotation = LogRotation()
        (rotation.bytesMax, rotation.backupsMax, rotation.compresses) = (4, 1, true)
        let file = try LogFile(path: folder.path("etcd.log"), rotation: rotation)
        for line in ["one\n", "two\n", "six\n"] { file.write(Array(line.utf8)) }
        try waitUntil("one compressed backup is left") {
            try names().map { $0.suffix(4) } == ["g.gz", ".log"]
        }
        #expect(try text("etcd.log") == "six\n")
        withExtendedLifetime(file) {}
    }

    @Test(arguments: [(2, nil), (nil, 3)] as [(Int?, Int?)])
    func tidyingDeletesAndCompressesOnlyBackups(count: Int?, days: Int?) throws {
        let backups = ["01", "08", "09"].map { "etcd-1971-01-\($0)T00-00-00.000.log" }
        let others = ["etcd-1971-01-01T00-00-00.000.txt", "etcd-old.log", "etcd.log"]
        for name in backups + others { try create(name) }
        try create(backups[2] + ".gz", "cut off")
        var rotation = LogRotation()
        (rotation.backupsMax, rotation.daysMax, rotation.compresses) = (count, days, true)
        let tenthOfJanuary = timespec(tv_sec: (365 + 9) * 86400, tv_nsec: 0)
        LogBackups(of: folder.path("etcd.log"), rotation).tidy(now: tenthOfJanuary)
        #expect(try names() == (backups.dropFirst().map { $0 + ".gz" } + others).sorted())
        let unpacked = try Invocation(["/bin/gzip", "-dc", folder.path(backups[2] + ".gz")])
            .output()
        #expect(unpacked == "old\n")
    }

    @Test func onlyRotationCreatesDirectoriesAndACheckCreatesNothing() throws {
        let path = folder.path("a/b/etcd.log")
        let missing = LogFileError(path: path, code: ENOENT)
        #expect(throws: missing) { try LogFile.check(path: path, isRotated: false) }
        #expect(throws: missing) { try LogFile(path: path, rotation: nil) }
        try LogFile.check(path: path, isRotated: true)
        #expect(try names().isEmpty)
        _ = try LogFile(path: path, rotation: LogRotation())
        #expect(throws: LogFileError(path: folder.path("a"), code: EISDIR)) {
            try LogFile.check(path: folder.path("a"), isRotated: false)
        }
    }
}
