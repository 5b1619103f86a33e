package import Foundation
package import TestSupport

/// A cluster of processes. Each member is started by its number.
package final class KvdCluster {
    package let folder: TemporaryDirectory
    /// Each start reads them.
    package var setups: [MemberSetup] = []
    package private(set) var members: [KvdProcess?] = []
    private let namePrefix: String
    private let scheme: String
    private let extra: [String]
    private let executable: URL

    /// Does not start any member.
    package init(
        size: Int, namePrefix: String = "m", scheme: String = "http",
        extra: [String] = MemberSetup.fastTiming, executable: URL = ProcessSupport.executable("kvd")
    ) throws {
        folder = try TemporaryDirectory()
        (self.namePrefix, self.scheme) = (namePrefix, scheme)
        (self.extra, self.executable) = (extra, executable)
        for _ in 0..<size { try prepareMember() }
    }

    /// Members that still write would keep the folder from being deleted.
    deinit { members = [] }

    package var clientPorts: [Int] { setups.map(\.clientPort) }
    package var peerPorts: [Int] { setups.map(\.peerPort) }

    /// Gives a further member its number and ports. The running members do not learn of it.
    package func prepareMember() throws {
        var setup = try MemberSetup("m\(setups.count + 1)", in: folder, scheme: scheme)
        setup.name = "\(namePrefix)\(setups.count + 1)"
        setups.append(setup)
        members.append(nil)
    }

    /// - Parameters:
    ///   - origin: nil to found the cluster with all members.
    ///   - peerPort: the new peer port, if the member has moved.
    ///   - executable: another program than the cluster's.
    package func start(
        _ n: Int, _ origin: MemberSetup.Origin? = nil, adding more: [String] = [],
        peerPort: Int? = nil, environment: [String: String] = [:], executable: URL? = nil
    ) throws {
        var setup = setups[n]
        if let peerPort {
            setup.peerURL = "\(scheme)://127.0.0.1:\(peerPort)"
            setup.listenPeerURL = setup.peerURL
        }
        members[n] = try setup.start(
            origin ?? .new(setups), adding: extra + more, executable: executable ?? self.executable,
            environment: environment)
    }

    /// Makes a member's data dir with `kvd-dump restore`.
    package func restore(_ source: String, as n: Int, adding more: [String] = []) throws {
        let words = [
            "restore", source, "--to", setups[n].dataDirectory, "--name", setups[n].name,
            "--initial-cluster", MemberSetup.list(setups),
        ]
        _ = try Invocation(built: "kvd-dump", words + more).output()
    }

    package func startAll() throws {
        for n in members.indices { try start(n) }
    }

    /// Starts all members, and returns when each takes writes.
    @discardableResult
    package func started() throws -> KvdCluster {
        try startAll()
        try waitReady()
        return self
    }

    /// Starts a member, and returns when all that run take writes.
    package func startAndWait(_ n: Int, adding more: [String] = []) throws {
        try start(n, adding: more)
        try waitReady()
    }

    /// As `startAndWait`, after `kill -9`.
    package func restart(_ n: Int, adding more: [String] = []) throws {
        killNine(n)
        try startAndWait(n, adding: more)
    }

    /// Starts a member's next process while the last one runs, and kills the last one after
    /// `pause`.
    package func startNext(_ n: Int, thenKillAfter pause: () -> Void) throws {
        let last = members[n]
        try start(n)
        pause()
        last?.stop(SIGKILL)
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
        members[n]?.stop(SIGKILL)
        members[n] = nil
    }
}
