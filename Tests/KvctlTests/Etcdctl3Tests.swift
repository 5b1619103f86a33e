import Foundation
import Platform
import ProcessSupport
import TestSupport
import Testing

@testable import KvctlCommands

/// kvctl as etcdctl 3. It must print what etcdctl 3.5.16 printed against an etcd 3.5.16.
///
/// `KVD_REWRITE=1` records anew. `ETCD_35_BIN` and `ETCDCTL_35_BIN` name the originals.
@Suite struct Etcdctl3Tests {
    private static let names = ["keys", "cluster"]
    private static let environment = ProcessInfo.processInfo.environment
    private static let etcd = environment["ETCD_35_BIN"].map { URL(fileURLWithPath: $0) }
    private static let etcdctl = environment["ETCDCTL_35_BIN"].map { URL(fileURLWithPath: $0) }

    private func replay(_ name: String, server: URL, etcdctl: URL, records: Bool = false) throws {
        let file = ProcessSupport.packageFolder.appendingPathComponent(
            "Fixtures/etcdctl/3.5/\(name).txt")
        let recording = Recording(try String(contentsOf: file, encoding: .utf8))
        let session = try RecordingSession(server: server, etcdctl: etcdctl, isVersion3: true)
        let outputs = try recording.steps.map { try session.run($0.command) }
        guard !records else {
            return try recording.text(with: outputs).write(
                to: file, atomically: true, encoding: .utf8)
        }
        #expect(!outputs.isEmpty)
        for (step, output) in zip(recording.steps, outputs) {
            #expect(output == step.output, "\(step.command)")
        }
    }

    @Test(arguments: names, [ProcessSupport.executable("kvd"), etcd].compactMap(\.self))
    func kvctlPrintsTheSame(_ name: String, _ server: URL) throws {
        try replay(name, server: server, etcdctl: ProcessSupport.executable("kvctl"))
    }

    @Test(
        .enabled(if: etcd != nil && etcdctl != nil, "no etcd 3.5 and etcdctl 3.5"), arguments: names
    )
    func theRecordingsAreTrue(_ name: String) throws {
        try replay(
            name, server: try #require(Self.etcd), etcdctl: try #require(Self.etcdctl),
            records: Self.environment["KVD_REWRITE"] != nil)
    }

    private func session() throws -> RecordingSession {
        try RecordingSession(
            server: ProcessSupport.executable("kvd"), etcdctl: ProcessSupport.executable("kvctl"))
    }

    /// Calls kvctl as etcdctl, without the session's flags of version 2.
    private static let plain =
        "e() { (exec -a etcdctl '\(ProcessSupport.executable("kvctl").path)' \"$@\"); }; "

    @Test func theCommandSelectsTheVersion() throws {
        let session = try session()
        func output(_ line: String) throws -> [String] { try session.run(Self.plain + line) }
        #expect(
            try output(
                "e -w simple put k 3; e --no-sync --timeout 1m set put 2; e get put 2>/dev/null; "
                    + "ETCDCTL_API=3 e get k; e auth status | head -1"
            )
                == ["1|OK", "1|2", "1|2", "1|k", "1|3", "1|Authentication Status: false"])
        let unknown = [
            "e nosuch", "e member nosuch", "e ls --nosuch", "e --nosuch ls", "e lease nosuch",
            "e help nosuch", "e put k v --nosuch", "ETCDCTL_API=2 e put k v",
            "ETCDCTL_API=4 e get k",
            "ETCDCTL_API=3 e ls", "ETCDCTL_API=3 e member nosuch",
        ]
        for line in unknown { #expect(try output(line).last?.hasPrefix("exit") == true, "\(line)") }
        #expect(try output("e get --prefix k") == ["1|k", "1|3"])
        #expect(
            try output("ETCDCTL_API=2 e get --prefix k").suffix(2).first?
                .hasSuffix("Set ETCDCTL_API=3 for it.") == true)
    }

    @Test(arguments: [
        ("compact 1", "compaction 1"), ("user del x", "user delete x"), ("del d", "del d"),
        ("en he", "endpoint health"), ("role g", "role g"), ("d x", "d x"), ("comp", "comp"),
    ])
    func onlyAUniqueBeginningNamesACommand(_ typed: String, _ whole: String) {
        let words = typed.split(separator: " ").map(String.init)
        #expect(Etcdctl3Tool.etcdctl.expand(words).joined(separator: " ") == whole)
    }

    @Test func savesChecksAndRestoresASnapshot() throws {
        let session = try session()
        func output(_ line: String) throws -> [String] { try session.run(Self.plain + line) }
        #expect(
            try output(
                "e put k v; e snapshot save s; e snapshot status s -w fields | grep Revision")
                == ["1|OK", "1|Snapshot saved at s", "1|\"Revision\" : 2"])
        #expect(
            try output(
                "code e snapshot restore s --data-dir new; ls new/member | grep -x wal; "
                    + "code e snapshot restore s --data-dir new"
            )
                == ["1|code 0", "1|wal", "1|code 1"])
        #expect(
            try output(
                "head -c -32 s >bare; code e snapshot restore bare; "
                    + "head -c -5 s >cut; code e snapshot status cut"
            )
                == ["1|code 1", "1|code 1"])
        #expect(
            try output(
                "code e --endpoints $UNUSED --command-timeout 100ms snapshot save none; "
                    + "ls | grep -c none"
            )
                == ["1|code 5", "1|0", "exit 1"])
    }

    @Test func tablesAndSizesLookAsInEtcdctl() {
        let table = TextTable(
            "ID, size", [["abcde", TextTable.size(20_480)], ["a", TextTable.size(1_549_999)]])
        let rule = "+-------+--------+"
        #expect(
            table.lines == [
                rule, "|  ID   |  SIZE  |", rule, "| abcde |  20 kB |", "|     a | 1.5 MB |", rule,
            ])
    }

    @Test func anyBytesSurviveAsAnOperandOfATransaction() throws {
        var random = SplitMix64(seed: 3)
        let pieces: [[UInt8]] = ["é", "😀", "\u{200B}", "\u{301}", "\"", "\\", ") ", "\n"].map {
            Array($0.utf8)
        }
        for _ in 0..<500 {
            let bytes = (0..<random.below(8)).flatMap { _ in
                random.coin() ? pieces[random.below(pieces.count)] : [UInt8(random.below(256))]
            }
            let literal = GoString.quoted(bytes)
            var rest = Array((literal + "x").utf8)[...]
            #expect(GoString.take(from: &rest) == bytes && rest.count == 1)
            let line = Array("val(\(literal)) = \(literal)".utf8)
            _ = try Txn3Command.comparison(line)
            #expect(throws: Etcdctl3Error.self) {
                try Txn3Command.comparison(Array(line.prefix(random.below(line.count))))
            }
        }
    }
}
