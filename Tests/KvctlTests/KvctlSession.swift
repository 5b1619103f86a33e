import Foundation
import ProcessSupport

/// Runs `kvctl` command lines against a cluster.
struct KvctlSession {
    struct Result {
        var status: Int32
        var output: String
        var errors: String
    }

    /// Long timeouts, so that members do not report a slow disk on a busy test machine.
    static let calm = ["--heartbeat-interval", "1000", "--election-timeout", "5000"]

    let endpoints: String
    let folder: TemporaryFolder

    init(_ cluster: KvdCluster) throws {
        endpoints = cluster.clientPorts.map { "http://127.0.0.1:\($0)" }.joined(separator: ",")
        folder = try TemporaryFolder()
        try FileManager.default.createSymbolicLink(
            atPath: folder.path("kvctl"),
            withDestinationPath: ProcessSupport.executable("kvctl").path)
    }

    /// Starts a bash command line. Its output goes to the files `NAME.out` and `NAME.err`.
    func start(_ line: String, name: String) throws -> Process {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/bin/bash")
        process.arguments = ["-c", line]
        process.environment = [
            "PATH": "\(folder.url.path):/usr/bin:/bin", "ETCDCTL_ENDPOINTS": endpoints,
            "HOME": folder.url.path, "LC_ALL": "C.UTF-8",
        ]
        process.currentDirectoryURL = folder.url
        process.standardInput = FileHandle.nullDevice
        for kind in ["out", "err"] {
            _ = FileManager.default.createFile(
                atPath: folder.path("\(name).\(kind)"), contents: nil)
        }
        process.standardOutput = FileHandle(forWritingAtPath: folder.path("\(name).out"))
        process.standardError = FileHandle(forWritingAtPath: folder.path("\(name).err"))
        try process.run()
        return process
    }

    func read(_ file: String) -> String {
        (try? String(contentsOfFile: folder.path(file), encoding: .utf8)) ?? ""
    }

    func run(_ line: String) throws -> Result {
        let name = "run"
        let process = try start(line, name: name)
        do {
            try waitUntil("the end of \(line)", within: .seconds(60)) { !process.isRunning }
        } catch {
            process.terminate()
            throw error
        }
        return Result(
            status: process.terminationStatus, output: read("\(name).out"),
            errors: read("\(name).err"))
    }
}
