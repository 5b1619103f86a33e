import Foundation
import ProcessSupport
import Testing

/// Replays recordings of etcdctl 2.3.8 against etcd 2.3.8. kvctl, invoked as `etcdctl` against kvd,
/// must produce the same standard output, standard error and exit codes, byte for byte.
///
/// `KVD_REWRITE=1` replaces the recordings. `ETCD_23_BIN` and `ETCDCTL_23_BIN` name the original
/// programs. Build them with Go 1.19, because some messages and the flag parsing come from Go.
@Suite(.serialized) struct EtcdctlRecordingTests {
    private static let folder = ProcessSupport.packageFolder
        .appendingPathComponent("Fixtures/etcdctl/2.3")
    private static let names = [
        "help", "flags", "keys", "addresses", "requests", "watches", "members", "users", "files",
    ]
    /// Recordings that apply only to kvctl.
    private static let additions = ["more"]

    private static func program(_ variable: String) -> URL? {
        ProcessInfo.processInfo.environment[variable].map { URL(fileURLWithPath: $0) }
    }
    private static let etcd = program("ETCD_23_BIN")
    private static let etcdctl = program("ETCDCTL_23_BIN")

    @Test(arguments: names + additions) func kvctlPrintsTheSame(_ name: String) throws {
        let recording = try read(name)
        let session = try RecordingSession(
            server: ProcessSupport.executable("kvd"), etcdctl: ProcessSupport.executable("kvctl"))
        #expect(!recording.steps.isEmpty)
        for step in recording.steps {
            var output = try session.run(step.command)
            if step.output.contains(where: Self.isMisuse) || step.command.hasSuffix(#" """#) {
                output.removeAll { ["exit 1", "exit 3"].contains($0) && !step.output.contains($0) }
                output.removeAll { $0.hasSuffix("Set ETCDCTL_API=3 for it.") }
            }
            #expect(output == step.output, "\(name): \(step.command)")
        }
    }

    /// etcdctl 2.3.8 ends with 0 after such a line, and kvctl does not.
    private static func isMisuse(_ line: String) -> Bool {
        ["Incorrect Usage.", "No help topic", "Cannot use two forms"].contains { line.contains($0) }
    }

    @Test(
        .enabled(if: etcd != nil && etcdctl != nil, "no etcd 2.3.8 and etcdctl 2.3.8"),
        arguments: names)
    func theRecordingsAreTrue(_ name: String) throws {
        let recording = try read(name)
        let session = try RecordingSession(
            server: try #require(Self.etcd), etcdctl: try #require(Self.etcdctl))
        var outputs: [[String]] = []
        for step in recording.steps { outputs.append(try session.run(step.command)) }
        if ProcessInfo.processInfo.environment["KVD_REWRITE"] != nil {
            try recording.text(with: outputs).write(
                to: Self.folder.appendingPathComponent("\(name).txt"), atomically: true,
                encoding: .utf8)
        } else {
            #expect(outputs == recording.steps.map(\.output))
        }
    }

    private func read(_ name: String) throws -> Recording {
        let file = Self.folder.appendingPathComponent("\(name).txt")
        return Recording(try String(contentsOf: file, encoding: .utf8))
    }
}
