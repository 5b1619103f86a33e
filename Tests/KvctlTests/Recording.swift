import Foundation
import ProcessSupport
import TestSupport

/// Commands and what they printed: a file in `Fixtures/etcdctl`.
///
///     # a comment
///     $ etcdctl get /nokey            a line for bash
///     1|value                         a line on standard output
///     2|Error:  100: …                a line on standard error
///     2\no newline                    the last line, without a newline
///     exit 4                          if it is not 0
struct Recording {
    struct Step {
        /// Comments, and the line with the command.
        var heading: [String] = []
        var command = ""
        var output: [String] = []
    }

    private(set) var steps: [Step] = []

    init(_ text: String) {
        var heading: [String] = []
        for line in text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init) {
            if line.hasPrefix("$ ") {
                steps.append(Step(heading: heading + [line], command: String(line.dropFirst(2))))
                heading = []
            } else if line.isEmpty || line.hasPrefix("#") {
                heading.append(line)
            } else if !steps.isEmpty {
                steps[steps.count - 1].output.append(line)
            }
        }
    }

    func text(with outputs: [[String]]) -> String {
        zip(steps, outputs).flatMap { $0.heading + $1 }.joined(separator: "\n") + "\n"
    }
}

/// A single-member cluster, and a folder in which `etcdctl` runs the program under test.
final class RecordingSession {
    private let cluster: KvdCluster
    private let folder: TemporaryDirectory
    private let environment: [String: String]
    private let names: [(own: String, common: String)]

    init(server: URL, etcdctl: URL, isVersion3: Bool = false) throws {
        let flags = ["--enable-v2", "--bcrypt-cost", "4", "--heartbeat-interval", "50"]
        cluster =
            try isVersion3
            ? KvdCluster(size: 1, extra: flags + ["--election-timeout", "500"], executable: server)
            : KvdCluster(size: 1, executable: server)
        folder = try TemporaryDirectory()
        let client = "127.0.0.1:\(cluster.clientPorts[0])"
        let unused = try FreePorts.take(2).sorted().map { "127.0.0.1:\($0)" }
        names = [
            (client, "CLIENT"), ("127.0.0.1:\(cluster.peerPorts[0])", "PEER"),
            (unused[0], "UNUSED"), (unused[1], "OTHER"), (folder.path, "FOLDER"),
            (cluster.folder.path, "DATA"),
        ]
        environment = [
            "PATH": "\(folder.path):/usr/bin:/bin", "LC_ALL": "C.UTF-8", "TZ": "UTC",
            "HOME": folder.path, "ETCDCTL_ENDPOINTS": "http://\(client)",
            "CLIENT": "http://\(client)", "UNUSED": "http://\(unused[0])",
            "OTHER": "http://\(unused[1])", "DATA": cluster.folder.path("m1.etcd"),
            "SERVER": server.path, "BASH_ENV": folder.path("functions"),
        ]
        // The default timeout of one second is too short on a busy test machine.
        let (variable, limits) =
            isVersion3
            ? ("ETCDCTL_API=3", "--command-timeout 1m") : ("", "--timeout 1m --total-timeout 1m")
        let program = "\(variable) exec -a etcdctl '\(etcdctl.path)' \(limits) \"$@\""
        _ = FileManager.default.createFile(
            atPath: folder.path("etcdctl"), contents: Data("#!/bin/bash\n\(program)\n".utf8),
            attributes: [.posixPermissions: 0o755])
        try Self.functions.write(
            toFile: folder.path("functions"), atomically: true, encoding: .utf8)
        try cluster.started()
        try GoldenWarmUp(port: cluster.clientPorts[0]).reach(index: 20)
    }

    /// `watched` waits until the server has registered a watch started in the background.
    private static let functions = """
        watched() {
            until curl -s "$CLIENT/v2/stats/store" | grep -q '"watchers":[1-9]'; do :; done
        }
        ids() {
            sed -E -e 's/"[0-9a-f]{13,16}"/"ID"/g;s/[0-9]{13,20}/ID/g' \
                -e 's/(raft_term":|RaftTerm" : )[0-9]+/\\1T/g'
        }
        code() { "$@" >/dev/null 2>&1; echo "code $?"; }
        refused() { "$@" 2>&1 >/dev/null | tail -1; echo "code ${PIPESTATUS[0]}"; }

        """

    func run(_ command: String) throws -> [String] {
        // Files instead of pipes, because a command may leave a program in the background.
        let (output, errors) = (folder.path("output"), folder.path("errors"))
        for path in [output, errors] { unlink(path) }
        let process = try Invocation(
            ["/bin/bash", "-c", command], environment: environment, in: folder.path
        ).start(output: .file(output), errors: .file(errors))
        try waitUntil("the end of \(command)") { !process.isRunning }
        var lines = try self.lines("output", "1") + self.lines("errors", "2")
        if let code = process.status?.code, code != 0 { lines.append("exit \(code)") }
        return lines
    }

    private func lines(_ name: String, _ mark: String) throws -> [String] {
        let bytes = try Data(contentsOf: URL(fileURLWithPath: folder.path(name)))
        var text = String(decoding: bytes, as: UTF8.self)
        for name in names { text = text.replacing(name.own, with: name.common) }
        text = EtcdctlOutput.normalized(text)
            .replacing(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{6}/, with: "TIME")
        guard !text.isEmpty else { return [] }
        var lines = text.split(separator: "\n", omittingEmptySubsequences: false)
            .map { "\(mark)|\($0)" }
        let last = lines.removeLast()
        if last != "\(mark)|" { lines.append("\(mark)\\\(last.dropFirst(2))") }
        return lines
    }
}
