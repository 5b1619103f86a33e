import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Runs `kvctl` command lines against a cluster.
struct KvctlSession {
    /// Long timeouts, so that members do not report a slow disk on a busy test machine.
    static let calm = ["--heartbeat-interval", "1000", "--election-timeout", "5000"]

    let endpoints: String
    let folder: TemporaryDirectory
    /// Whether `run` throws `TimedOut` if etcdctl 2 got no answer.
    var throwsAtTimeout = false

    struct TimedOut: Error {}

    init(_ cluster: KvdCluster) throws {
        endpoints = cluster.clientPorts.map { "http://127.0.0.1:\($0)" }.joined(separator: ",")
        folder = try TemporaryDirectory()
        for name in ["kvctl", "etcdctl", "etcdutl"] {
            try FileManager.default.createSymbolicLink(
                atPath: folder.path(name),
                withDestinationPath: ProcessSupport.executable("kvctl").path)
        }
    }

    /// Starts a cluster, which ends when the caller releases it.
    static func started(
        size: Int = 1, extra: [String] = calm, server: URL = ProcessSupport.executable("kvd")
    ) throws -> (KvdCluster, KvctlSession) {
        let cluster = try KvdCluster(size: size, extra: extra, executable: server).started()
        return (cluster, try KvctlSession(cluster))
    }

    /// Starts a bash command line. Its output goes to the files `NAME.out` and `NAME.err`.
    func start(_ line: String, name: String) throws -> ChildProcess {
        let (output, errors) = (folder.path("\(name).out"), folder.path("\(name).err"))
        for path in [output, errors] { unlink(path) }
        return try bash(line).start(output: .file(output), errors: .file(errors))
    }

    /// As `start`, for a command with a short timeout. Starts it again after one, until `isUp`.
    func start(_ line: String, name: String, until isUp: () -> Bool) throws -> ChildProcess {
        var process = try start(line, name: name)
        try waitUntil("\(line)\n\(read("\(name).err"))", within: .seconds(60)) {
            let hasEnded = !process.isRunning
            if isUp() { return true }
            guard hasEnded else { return false }
            let errors = read("\(name).err")
            let signs = ["no answer in time", "timed out", "deadline exceeded"]
            try #require(signs.contains { errors.contains($0) }, "\(line) has ended\n\(errors)")
            process = try start(line, name: name)
            return false
        }
        return process
    }

    func read(_ file: String) -> String {
        (try? String(contentsOfFile: folder.path(file), encoding: .utf8)) ?? ""
    }

    func run(_ line: String) throws -> Invocation.Outcome {
        let result = try bash(line).run(
            separatingErrors: true, within: .seconds(60 * Patience.factor))
        let signs = ["cluster is unavailable", "exceeded header timeout", "deadline exceeded"]
        if throwsAtTimeout, signs.contains(where: { result.errors.contains($0) }) {
            throw TimedOut()
        }
        return result
    }

    /// Checks the standard output and the exit code, and that the errors contain a text.
    func expect(
        _ line: String, _ output: String, status: Int32 = 0, errors: String = "",
        _ location: SourceLocation = #_sourceLocation
    ) throws {
        let result = try run(line)
        #expect(
            result.output.utf8.elementsEqual(output.utf8) && result.status == status
                && (errors.isEmpty || result.errors.contains(errors)),
            "\(line)\n\(result.output)\(result.errors)exit \(result.status)",
            sourceLocation: location)
    }

    /// Returns what a terminal shows for a command line, which must not have a single quote.
    func onTerminal(_ line: String) throws -> String {
        try run("NO_COLOR=1 script -qec '\(line)' /dev/null </dev/null").output.replacing(
            "\r\n", with: "\n")
    }

    func write(_ text: String, to file: String) throws {
        try Data(text.utf8).write(to: URL(filePath: folder.path(file)))
    }

    private func bash(_ line: String) -> Invocation {
        let environment = [
            "PATH": "\(folder.path):/usr/bin:/bin", "ETCDCTL_ENDPOINTS": endpoints,
            "HOME": folder.path, "LC_ALL": "C.UTF-8",
        ]
        return Invocation(["/bin/bash", "-c", line], environment: environment, in: folder.path)
    }
}
