import Foundation
import Logging
import Testing

@testable import LogOutput

@Suite struct LogLineTests {
    private func text(
        _ message: String, level: Logger.Level = .info, metadata: Logger.Metadata = [:],
        time: timespec = timespec(tv_sec: 1_795_427_662, tv_nsec: 498_023_999)
    ) -> String {
        let line = LogLine(
            time: time, level: level, package: "etcdserver", message: message, metadata: metadata)
        return String(decoding: line.bytes, as: UTF8.self)
    }

    /// Foundation formats the expected local time.
    @Test(arguments: [1_795_427_662, 0, 951_782_400, 1_709_164_799, 4_102_444_799])
    func beginsWithLocalTime(_ seconds: Int) {
        let formatter = DateFormatter()
        formatter.locale = Locale(identifier: "en_US_POSIX")
        formatter.dateFormat = "yyyy-MM-dd HH:mm:ss"
        let time = formatter.string(from: Date(timeIntervalSince1970: TimeInterval(seconds)))
        let line = text("m", time: timespec(tv_sec: seconds, tv_nsec: 7_000))
        #expect(line == "\(time).000007 I | etcdserver: m\n")
    }

    @Test func matchesEtcdsFormat() throws {
        let line = text("published {Name:m1 ClientURLs:[http://127.0.0.1:2379]} to cluster 7e27")
        let shape =
            /\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.498023 I \| etcdserver: published {Name:m1 .*\n/
        #expect(try shape.wholeMatch(in: line) != nil)
    }

    @Test(arguments: [
        (Logger.Level.critical, "C"), (.error, "E"), (.warning, "W"), (.notice, "N"),
        (.info, "I"), (.debug, "D"), (.trace, "T"),
    ])
    func letters(_ level: Logger.Level, _ letter: String) {
        #expect(text("m", level: level).dropFirst(27).hasPrefix("\(letter) | etcdserver: m"))
    }

    /// `journalctl -p err` filters by these priorities.
    @Test func addsPrioritiesForJournal() throws {
        let pipe = Pipe()
        let descriptor = pipe.fileHandleForWriting.fileDescriptor
        var file = stat()
        try #require(fstat(descriptor, &file) == 0)
        let sink = LogSink(descriptor: descriptor, journalStream: "\(file.st_dev):\(file.st_ino)")
        let log = LogOutput.logger("raft", levels: LogLevels(.trace), sink: sink)
        for level in Logger.Level.allCases { log.log(level: level, "m") }
        sink.write("plain", level: .error)
        try pipe.fileHandleForWriting.close()
        let text = String(
            decoding: try pipe.fileHandleForReading.readToEnd() ?? Data(), as: UTF8.self)
        let lines = text.split(separator: "\n")
        #expect(
            lines.map { $0.prefix(3) } == ["<7>", "<7>", "<6>", "<5>", "<4>", "<3>", "<2>", "<3>"])
        #expect(lines[0].dropFirst(3 + 27) == "T | raft: m" && lines[7] == "<3>plain")
    }

    /// Child processes inherit the variable, but may write elsewhere.
    @Test(arguments: [nil, "", "1:2", ":"])
    func ignoresOtherJournalStreams(stream: String?) throws {
        let pipe = Pipe()
        let output = LogStream(
            descriptor: pipe.fileHandleForWriting.fileDescriptor, journalStream: stream)
        #expect(!output.isJournal)
    }

    @Test func sortsAndQuotesMetadata() {
        let line = text(
            "m",
            metadata: [
                "peer": "78b604e6cbc539bd", "b": "two words", "a": "", "q": "say \"hi\"",
            ])
        #expect(
            line.hasSuffix(
                ": m a=\"\" b=\"two words\" peer=78b604e6cbc539bd q=\"say \\\"hi\\\"\"\n"))
    }

    @Test func escapesControlCharacters() {
        let line = text("a\nb\r\tc\u{1b}[31m", metadata: ["k": "x\n2026 I | y"])
        #expect(line.hasSuffix(": a\\nb\\r\\tc\\x1b[31m k=\"x\\n2026 I | y\"\n"))
        #expect(line.utf8.filter { $0 == UInt8(ascii: "\n") }.count == 1)
    }

    @Test func keepsNonASCIIText() {
        #expect(text("Größe ✓").hasSuffix(": Größe ✓\n"))
    }
}
