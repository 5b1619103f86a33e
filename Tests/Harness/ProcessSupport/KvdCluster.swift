package import Foundation
package import TestSupport

/// A cluster of processes. Each member is started by its number.
package final class KvdCluster {
    package let folder: TemporaryFolder
    package let clientPorts: [Int]
    package let peerPorts: [Int]
    package private(set) var members: [KvdProcess?]
    private let namePrefix: String
    private let extra: [String]
    private let executable: URL

    /// Does not start any member. Timeouts are short, so that elections take 0.2 s.
    package init(
        size: Int, namePrefix: String = "m",
        extra: [String] = ["--heartbeat-interval", "20", "--election-timeout", "200"],
        executable: URL = ProcessSupport.executable("kvd")
    ) throws {
        folder = try TemporaryFolder()
        let ports = try FreePorts.take(2 * size)
        clientPorts = Array(ports[..<size])
        peerPorts = Array(ports[size...])
        members = Array(repeating: nil, count: size)
        self.namePrefix = namePrefix
        self.extra = extra
        self.executable = executable
    }

    /// - Parameter peerPort: the new peer port, if the member has moved.
    package func start(
        _ n: Int, adding more: [String] = [], peerPort: Int? = nil,
        environment: [String: String] = [:]
    ) throws {
        let names = peerPorts.indices.map {
            "\(namePrefix)\($0 + 1)=http://127.0.0.1:\(peerPorts[$0])"
        }
        let client = "http://127.0.0.1:\(clientPorts[n])"
        let peer = "http://127.0.0.1:\(peerPort ?? peerPorts[n])"
        members[n] = try KvdProcess(
            executable: executable,
            arguments: [
                "--name", "\(namePrefix)\(n + 1)", "--data-dir", folder.path("m\(n + 1).etcd"),
                "--listen-client-urls", client, "--advertise-client-urls", client,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--initial-cluster", names.joined(separator: ","),
            ] + extra + more,
            clientPort: clientPorts[n], logPath: folder.path("m\(n + 1).log"),
            environment: environment)
    }

    package func startAll() throws {
        for n in members.indices { try start(n) }
    }

    /// Starts a member's next process while the last one runs, and kills the last one after
    /// `pause`.
    package func startNext(_ n: Int, thenKillAfter pause: () -> Void) throws {
        let last = members[n]
        try start(n)
        pause()
        last?.kill(SIGKILL)
        last?.wait()
    }

    package func waitReady(within timeout: Duration = .seconds(30)) throws {
        for member in members { try member?.waitReady(within: timeout) }
    }

    /// Connects to a member. The error explains why a member has ended.
    package func client(_ n: Int) throws -> HTTPConnection {
        do { return try HTTPConnection(port: clientPorts[n]) } catch {
            guard let member = members[n], !member.isRunning else { throw error }
            throw HarnessError("member \(n) has ended, \(member.wait()); its log:\n\(member.log)")
        }
    }

    /// Kills a member with `kill -9`, and waits for its end.
    package func killNine(_ n: Int) {
        members[n]?.kill(SIGKILL)
        members[n]?.wait()
        members[n] = nil
    }
}
