import Foundation
import Glibc
import ProcessSupport
import TestSupport

/// A shell that runs the commands of a page.
///
///     2379, 2380       are free ports, also in `22379` and in the scripts that the page calls
///     10.0.0.N         is 127.0.0.N: each machine of the page has an address of this one
///     /var/lib, /usr/local/bin    are in the session's folder
///     kvd, kvctl, …    are those of this build; a script that builds one only links it
///     etcd             is kvd, too: a machine seldom has an etcd 2.3
///
/// A server runs in the background, and the next command waits until all servers are healthy. A
/// server with the address of an earlier one replaces it, as the text says that the earlier one was
/// stopped.
final class PageSession {
    struct Result {
        var status: Int
        var output: String
        var errors: String
    }

    private let folder: TemporaryDirectory
    private let clientPort: Int
    private let peerPort: Int
    private var script = ""
    /// The client URLs of each server.
    private var servers: [[String]] = []

    /// - Parameter isInstalled: if false, the page has only the programs that its scripts build,
    ///   and not the machine's etcdctl.
    init(isInstalled: Bool = true) throws {
        folder = try TemporaryDirectory()
        (clientPort, peerPort) = try Self.freePorts()
        try makeFolder(isInstalled: isInstalled)
    }

    /// The result of each step, up to the first that did not end.
    func run(_ steps: [PageStep]) throws -> [Result] {
        script = try String(contentsOf: Self.prelude, encoding: .utf8)
        for (number, step) in steps.enumerated() { add(step, number) }
        try script.write(toFile: folder.path("script"), atomically: true, encoding: .utf8)

        let inherited = ProcessInfo.processInfo.environment
            .filter { !$0.key.hasPrefix("ETCD_") && !$0.key.hasPrefix("KVD_") }
        let limit = 120 * Patience.factor
        let environment = inherited.merging([
            "PATH": "\(folder.path("bin")):\(inherited["PATH"] ?? "/usr/bin:/bin")",
            "FIXTURES": ProcessSupport.packageFolder.appendingPathComponent("Fixtures").path,
            "PATIENCE": "\(Patience.factor)",
            "ETCDCTL_DIAL_TIMEOUT": "\(limit)s", "ETCDCTL_COMMAND_TIMEOUT": "\(limit)s",
        ]) { $1 }
        // SIGTERM from `timeout` lets the script stop its servers, and keeps the results so far.
        let words = ["timeout", "-k", "10", "\(limit)", "bash", folder.path("script")]
        _ = try Invocation(words, environment: environment, in: folder.path)
            .run(within: .seconds(limit + 60))
        return steps.indices.map(result).prefix { $0 != nil }.compactMap { $0 }
    }

    private func result(_ number: Int) -> Result? {
        func read(_ kind: String) -> String? {
            try? String(contentsOfFile: folder.path("steps/\(number).\(kind)"), encoding: .utf8)
        }
        guard let status = read("status").flatMap({ Int($0.trimmingCharacters(in: .newlines)) })
        else { return nil }
        return Result(
            status: status, output: read("output") ?? "", errors: read("errors") ?? "")
    }

    // MARK: - The script

    private static let prelude = URL(filePath: #filePath)
        .deletingLastPathComponent().appendingPathComponent("session.sh")

    private func add(_ step: PageStep, _ number: Int) {
        let command = translated(step.command)
        guard let urls = clientURLs(command) else {
            script += "healthy\nstep \(number) <<'COMMAND'\n\(command)\nCOMMAND\n"
            return
        }
        for (other, taken) in servers.enumerated() where !Set(taken).isDisjoint(with: urls) {
            script += "stop \(other)\n"
            servers[other] = []
        }
        let ports = defaultPorts(command)
        script += "serve \(number) \(servers.count) '\(urls.joined(separator: " "))' <<'COMMAND'\n"
        script += "\(ports)\(command)\nCOMMAND\n"
        servers.append(urls)
    }

    private func translated(_ text: String) -> String {
        text.replacing("2379", with: "\(clientPort)").replacing("2380", with: "\(peerPort)")
            .replacing("10.0.0.", with: "127.0.0.")
            .replacing("/var/lib/", with: folder.path("var/lib/"))
            .replacing("/usr/local/bin", with: folder.path("bin"))
    }

    /// The client URL of the server that a command starts; nil if it starts none.
    private func clientURLs(_ command: String) -> [String]? {
        let words = command.split(whereSeparator: \.isWhitespace)
        guard let program = words.first, !words.contains("--check") else { return nil }
        if program == "Scripts/cluster" {
            return ["", "2", "3"].map { "http://127.0.0.1:\($0)\(clientPort)" }
        }
        guard ["kvd", "etcd", "Scripts/run"].contains(program) else { return nil }
        let listening = words.firstIndex(of: "--listen-client-urls").map { words[$0 + 1] }
        return [listening.map(String.init) ?? "http://127.0.0.1:\(clientPort)"]
    }

    /// Variables that replace the default ports.
    private func defaultPorts(_ command: String) -> String {
        guard !command.contains("listen-client-urls"), !command.hasPrefix("Scripts/cluster") else {
            return ""
        }
        let name = command.firstMatch(of: /--name (\S+)/).map { String($0.1) } ?? "default"
        let (client, peer) = ("http://127.0.0.1:\(clientPort)", "http://127.0.0.1:\(peerPort)")
        return "ETCD_LISTEN_CLIENT_URLS=\(client) ETCD_ADVERTISE_CLIENT_URLS=\(client) "
            + "ETCD_LISTEN_PEER_URLS=\(peer) ETCD_INITIAL_ADVERTISE_PEER_URLS=\(peer) "
            + "ETCD_INITIAL_CLUSTER=\(name)=\(peer) "
    }

    // MARK: - The folder

    private func makeFolder(isInstalled: Bool) throws {
        let files = FileManager.default
        for name in ["bin", "steps", "var/lib", "Scripts", ".build/release"] {
            try files.createDirectory(
                atPath: folder.path(name), withIntermediateDirectories: true)
        }
        for name in ["kvd", "kvctl", "kvd-dump"] where isInstalled {
            try files.createSymbolicLink(
                atPath: folder.path("bin/\(name)"),
                withDestinationPath: ProcessSupport.executable(name).path)
        }
        for name in ["kvd", "kvctl", "kvd-dump", "etcdctl"] where !isInstalled {
            try write("#!/bin/sh\necho \(name) is not installed >&2\nexit 127\n", to: "bin/\(name)")
        }
        for name in ["run", "cluster", "setup.sh"] {
            let source = ProcessSupport.packageFolder.appendingPathComponent("Scripts/\(name)")
            let text = try String(contentsOf: source, encoding: .utf8)
            try write(translated(text), to: "Scripts/\(name)")
        }
        try files.createSymbolicLink(
            atPath: folder.path("bin/etcd"), withDestinationPath: folder.path("bin/kvd"))
        // The scripts find all packages installed, and each product compiled.
        let built = ProcessSupport.executable("kvd").deletingLastPathComponent().path
        try write(
            """
            #!/bin/sh
            while [ $# -gt 1 ]; do
                [ "$1" != --product ] || ln -sf '\(built)'/"$2" '\(folder.path(".build/release"))'
                shift
            done

            """, to: "bin/swift")
        try write("#!/bin/sh\necho install ok installed\n", to: "bin/dpkg-query")
        try write("#!/bin/sh\nexec \"$@\"\n", to: "bin/sudo")
    }

    private func write(_ text: String, to name: String) throws {
        try text.write(toFile: folder.path(name), atomically: true, encoding: .utf8)
        try FileManager.default.setAttributes(
            [.posixPermissions: 0o755], ofItemAtPath: folder.path(name))
    }

    /// Two ports of four digits that are also free with a 1, 2 or 3 in front.
    ///
    /// They are below 2379, so that `translated` replaces nothing twice, and no outgoing
    /// connection takes one of those with a 3.
    private static func freePorts() throws -> (client: Int, peer: Int) {
        for _ in 0..<1000 {
            let port = Int.random(in: 1100..<2378)
            let all = [port, port + 1].flatMap { stride(from: $0, to: 40_000, by: 10_000) }
            if all.allSatisfy(FreePorts.reserve) { return (port, port + 1) }
        }
        throw HarnessError("no free ports")
    }
}
