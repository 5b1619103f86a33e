import Foundation
import ProcessSupport
import TestSupport
import Testing

/// A server that stores discovery tokens.
final class DiscoveryHost {
    let process: KvdProcess
    private let folder: TemporaryDirectory

    private init(_ process: KvdProcess, _ folder: TemporaryDirectory) {
        (self.process, self.folder) = (process, folder)
    }

    /// Starts `kvd discovery`, and waits until it is ready. One of several members is ready only
    /// with the others.
    static func service(
        _ extra: [String] = [], clientPort: Int? = nil, peerPort: Int? = nil
    ) throws -> DiscoveryHost {
        let folder = try TemporaryDirectory()
        let ports = try FreePorts.take(2)
        let client = clientPort ?? ports[0]
        let process = try KvdProcess(
            arguments: [
                "discovery", "--data-dir", folder.path("s.etcd"),
                "--listen-client-urls", "http://127.0.0.1:\(client)",
                "--listen-peer-urls", "http://127.0.0.1:\(peerPort ?? ports[1])",
            ] + extra, clientPort: client, logPath: folder.path("s.log"))
        let host = DiscoveryHost(process, folder)
        // One of several members answers only with the others.
        guard clientPort == nil else { return host }
        try waitUntil("the service answers; its log:\n\(process.log)") {
            try (try? host.client())?.request("GET", "/health").status == 200
        }
        return host
    }

    /// Starts a single member of kvd or etcd.
    static func member(
        executable: URL = ProcessSupport.executable("kvd")
    ) throws -> DiscoveryHost {
        let folder = try TemporaryDirectory()
        let flags = executable.lastPathComponent == "etcd" ? ["--enable-v2"] : []
        let process = try MemberSetup("host", in: folder).start(
            adding: flags, executable: executable)
        try process.waitReady()
        return DiscoveryHost(process, folder)
    }

    func client() throws -> HTTPConnection { try HTTPConnection(port: process.clientPort) }

    /// Creates a token by `/new` of the service, and returns its URL.
    func newToken(size: Int) throws -> String {
        try waitFor("a token; its log:\n\(process.log)") { () -> String? in
            let answer = try? client().request("GET", "/new?size=\(size)")
            return answer?.status == 200 ? answer?.text : nil
        }
    }

    /// Creates a token by hand on a plain member, and returns its URL.
    func makeToken(_ token: String, size: Int) throws -> String {
        let path = "/v2/keys/_etcd/registry/\(token)"
        let answer = try client().request("PUT", "\(path)/_config/size", form: "value=\(size)")
        guard answer.status == 201 else {
            throw HarnessError("status \(answer.status): \(answer.text)")
        }
        return "http://127.0.0.1:\(process.clientPort)\(path)"
    }
}

/// Members that start with only a discovery URL or a domain.
final class DiscoveredCluster {
    let url: String
    private(set) var members: [KvdProcess?]
    private let setups: [MemberSetup]
    private let size: Int
    private let folder: TemporaryDirectory
    private let executable: URL
    private let extra: [String]
    private let source: [String]
    private let dashes: String

    /// - Parameter clientPorts: of the first members; the others have free ones.
    init(
        _ url: String, size: Int = 3, source: [String]? = nil, clientPorts: [Int] = [],
        executable: URL = ProcessSupport.executable("kvd"), extra: [String] = [],
        usesSingleDashes: Bool = false
    ) throws {
        self.url = url
        self.size = size
        self.source = source ?? ["--discovery", url]
        self.executable = executable
        self.extra = extra
        dashes = usesSingleDashes ? "-" : "--"
        let folder = try TemporaryDirectory()
        self.folder = folder
        // Two more than the cluster's size, to test late members.
        setups = try (0..<size + 2).map { n in
            var ports = try FreePorts.take(2)
            if n < clientPorts.count { ports[0] = clientPorts[n] }
            return try MemberSetup("m\(n + 1)", in: folder, ports: ports)
        }
        members = Array(repeating: nil, count: size)
    }

    var peerPorts: [Int] { setups.map(\.peerPort) }
    var token: Substring { url.suffix(32) }

    func dataDirectory(_ n: Int) -> String { setups[n].dataDirectory }

    func process(_ n: Int, adding more: [String] = []) throws -> KvdProcess {
        let flags =
            setups[n].arguments(.otherFlags) + MemberSetup.fastTiming + source + extra + more
        return try KvdProcess(
            executable: executable,
            arguments: flags.map { $0.hasPrefix("--") ? dashes + $0.dropFirst(2) : $0 },
            clientPort: setups[n].clientPort, logPath: setups[n].logPath)
    }

    func start(_ n: Int, adding more: [String] = []) throws {
        members[n] = try process(n, adding: more)
    }

    func killNine(_ n: Int) {
        members[n]?.stop(SIGKILL)
        members[n] = nil
    }

    func client(_ n: Int) throws -> HTTPConnection {
        try HTTPConnection(port: setups[n].clientPort)
    }

    func waitForLog(_ n: Int, _ text: String) throws {
        try #require(members[n]).waitForLog(text)
    }

    /// Checks that all members answer, and read each other's writes.
    func checkFormed() throws {
        for member in members { try member?.waitReady() }
        let lists = try members.indices.map { n in
            try client(n).request("GET", "/v2/members").json["members"] as? [[String: Any]] ?? []
        }
        for list in lists {
            #expect(Set(list.compactMap { $0["id"] as? String }).count == size)
            let urls = list.compactMap { ($0["peerURLs"] as? [String])?.first }
            #expect(Set(urls) == Set(peerPorts[..<size].map { "http://127.0.0.1:\($0)" }))
        }
        let put = try client(0).request("PUT", "/v2/keys/foo", form: "value=bar")
        #expect(put.status == 201)
        for n in members.indices {
            let get = try client(n).request("GET", "/v2/keys/foo?quorum=true")
            #expect(get.node["value"] as? String == "bar")
        }
    }
}
