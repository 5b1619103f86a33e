import Foundation
import ProcessSupport
import TestSupport

/// Processes of etcd 3 and of kvd in one cluster. All calls go through the JSON gateway.
final class MixedCluster {
    typealias JSON = [String: Any]

    /// An etcd with which kvd shares a log.
    static let etcd3 = ProcessInfo.processInfo.environment["ETCD3_BIN"].flatMap {
        $0.isEmpty ? nil : URL(fileURLWithPath: $0)
    }

    let folder: TemporaryDirectory
    let setups: [MemberSetup]
    var flags = [
        "--heartbeat-interval=100", "--election-timeout=1000", "--strict-reconfig-check=false",
        "--bcrypt-cost=4",
    ]
    private(set) var processes: [Int: KvdProcess] = [:]
    private(set) var kvds: Set<Int> = []
    private let etcd: URL?
    private var origins: [Int: MemberSetup.Origin] = [:]
    private var hasAuth = false
    private var rootToken: String?

    init(etcd: URL? = etcd3) throws {
        let folder = try TemporaryDirectory()
        (self.folder, self.etcd) = (folder, etcd)
        setups = try (0..<4).map { try MemberSetup("m\($0)", in: folder) }
    }

    deinit { processes = [:] }

    var members: [Int] { processes.keys.sorted() }

    /// The end of each member's log.
    var logs: String {
        members.map { n in
            let lines = (processes[n]?.log ?? "").split(separator: "\n").suffix(25)
            return "\nmember \(n):\n" + lines.map { $0.prefix(400) }.joined(separator: "\n")
        }.joined()
    }

    // MARK: Processes

    /// Starts a new cluster of etcds.
    func found(count: Int) throws {
        for n in 0..<count {
            origins[n] = .new(Array(setups[..<count]))
            try start(n, asKvd: false)
        }
        // etcd begins with the version 3.0.
        for n in members {
            try wait("the cluster's version on member \(n)") {
                let version = get("/version", on: n)?["etcdcluster"] as? String ?? ""
                return version.hasPrefix("3.") && !version.hasPrefix("3.0")
            }
        }
    }

    func start(_ n: Int, asKvd: Bool) throws {
        guard let etcd else { throw HarnessError("there is no etcd") }
        if asKvd { kvds.insert(n) } else { kvds.remove(n) }
        processes[n] = try setups[n].start(
            origins[n] ?? .existing(Array(setups[...n])), adding: flags,
            executable: asKvd ? ProcessSupport.executable("kvd") : etcd)
    }

    /// Starts a member again on its data dir, and waits until it serves.
    func restart(_ n: Int, after signal: Int32, asKvd: Bool? = nil) throws {
        processes[n]?.stop(signal)
        try start(n, asKvd: asKvd ?? kvds.contains(n))
        _ = try keys(on: n)
    }

    func stop(_ n: Int) { processes.removeValue(forKey: n)?.stop(SIGKILL) }

    /// Returns the new member's id.
    @discardableResult
    func add(_ n: Int, asLearner: Bool, through other: Int) throws -> String {
        let request: JSON = ["peerURLs": [setups[n].peerURL], "isLearner": asLearner]
        let member = try call("cluster/member/add", request, on: other)["member"] as? JSON
        return member?["ID"] as? String ?? ""
    }

    /// Fails at once if a member has ended.
    func wait(_ what: @autoclosure () -> String, _ condition: () throws -> Bool) throws {
        try waitUntil(what() + logs, within: .seconds(15)) {
            if try condition() { return true }
            if let ended = members.first(where: { processes[$0]?.isRunning == false }) {
                throw HarnessError("member \(ended) has ended before \(what())\(logs)")
            }
            usleep(30_000)
            return false
        }
    }

    // MARK: Calls

    static func bytes(_ text: String) -> String { Data(text.utf8).base64EncodedString() }

    private func exchange(
        _ method: String, _ path: String, _ body: JSON, port: Int, token: String? = nil
    ) -> HTTPResponse? {
        guard let data = try? JSONSerialization.data(withJSONObject: body),
            let connection = try? HTTPConnection(port: port, timeout: .seconds(2))
        else { return nil }
        let head =
            "\(method) \(path) HTTP/1.1\r\nHost: 127.0.0.1:\(port)\r\n"
            + (token.map { "Authorization: \($0)\r\n" } ?? "")
            + "Content-Type: application/json\r\nContent-Length: \(data.count)\r\n\r\n"
        try? connection.send(Array(head.utf8) + data)
        return try? connection.response()
    }

    func get(_ path: String, on n: Int) -> JSON? {
        try? HTTPConnection(port: setups[n].clientPort).request("GET", path).json
    }

    /// Makes one attempt. Returns nil if no response comes.
    func send(_ path: String, _ body: JSON = [:], on n: Int, token: String? = nil) -> HTTPResponse?
    {
        exchange("POST", "/v3/\(path)", body, port: setups[n].clientPort, token: token)
    }

    /// Makes one attempt as root. A restart can end a token, so a refusal leads to a new one.
    func attempt(_ path: String, _ body: JSON = [:], on n: Int) -> HTTPResponse? {
        if hasAuth, rootToken == nil {
            let login = send("auth/authenticate", ["name": "root", "password": "pw"], on: n)
            rootToken = login?.json["token"] as? String
        }
        let response = send(path, body, on: n, token: rootToken)
        if response?.status != 200 { rootToken = nil }
        return response
    }

    /// Repeats a call of root until it succeeds, or is refused with the text `done`.
    @discardableResult
    func call(_ path: String, _ body: JSON = [:], on n: Int, or done: String? = nil) throws -> JSON
    {
        var response: HTTPResponse?
        try wait("\(path) on member \(n), which answers \(response?.text ?? "nothing")") {
            response = attempt(path, body, on: n)
            return response?.status == 200 || done.flatMap { response?.text.contains($0) } == true
        }
        return response?.json ?? [:]
    }

    /// Returns the revision of the write.
    @discardableResult
    func put(_ key: String, lease: Int = 0, on n: Int) throws -> Int {
        let request: JSON = ["key": Self.bytes(key), "value": Self.bytes("v"), "lease": lease]
        let header = try call("kv/put", request, on: n)["header"] as? JSON
        return Int(header?["revision"] as? String ?? "") ?? 0
    }

    /// A linearizable read of all keys.
    func keys(on n: Int) throws -> Set<String> {
        let found = try call("kv/range", ["key": "AA==", "range_end": "AA=="], on: n)["kvs"]
        return Set(
            (found as? [JSON] ?? []).compactMap { Data(base64Encoded: $0["key"] as? String ?? "") }
                .map { String(decoding: $0, as: UTF8.self) })
    }

    // MARK: Auth

    func useWebTokens() throws {
        let path = folder.path("jwt.key")
        try String(repeating: "k", count: 32).write(
            toFile: path, atomically: false, encoding: .utf8)
        flags.append("--auth-token=jwt,sign-method=HS256,priv-key=\(path)")
    }

    /// Adds root, and the user `u`, who may read and write the keys that begin with `u`.
    func enableAuth(on n: Int) throws {
        for name in ["root", "u"] {
            try call("auth/user/add", ["name": name, "password": "pw"], on: n, or: "exists")
            try call("auth/role/add", ["name": name], on: n, or: "exists")
            try call("auth/user/grant", ["user": name, "role": name], on: n)
        }
        let range = ["permType": "READWRITE", "key": Self.bytes("u"), "range_end": Self.bytes("v")]
        try call("auth/role/grant", ["name": "u", "perm": range], on: n)
        try call("auth/enable", on: n, or: "user name is empty")
        hasAuth = true
    }

    func token(of name: String, on n: Int) throws -> String {
        var response: HTTPResponse?
        try wait("a login on member \(n), which answers \(response?.text ?? "nothing")") {
            response = send("auth/authenticate", ["name": name, "password": "pw"], on: n)
            return response?.status == 200
        }
        return response?.json["token"] as? String ?? ""
    }

    // MARK: The cluster

    func status(of n: Int) throws -> (id: String, leader: String?) {
        let status = try call("maintenance/status", on: n)
        let id = (status["header"] as? JSON)?["member_id"] as? String
        return (id ?? "", status["leader"] as? String)
    }

    func makeLeader(_ n: Int) throws {
        try wait("member \(n) as the leader") {
            let states = try members.map(status)
            if states.allSatisfy({ $0.leader == states[n].id }) { return true }
            if let old = states.firstIndex(where: { $0.id == $0.leader }), old != n {
                _ = attempt("maintenance/transfer-leadership", ["targetID": states[n].id], on: old)
            }
            return false
        }
    }

    /// Writes a key, and waits until all members tell one hash for its revision.
    func requireEqualHashes() throws {
        let revision = try put("mark", on: 0)
        var responses: [HTTPResponse?] = []
        try wait("equal hashes in \(responses.map { $0?.text ?? "nothing" })") {
            responses = members.map {
                exchange(
                    "GET", "/members/hashkv", ["revision": revision], port: setups[$0].peerPort)
            }
            let hashes = responses.map { $0?.json["hash"] as? Int }
            return hashes.allSatisfy { $0 != nil && $0 == hashes[0] }
        }
    }

    /// Waits until all members list the same number of learners on their peer ports.
    func requireEqualMembers() throws {
        try requireEqualHashes()
        try wait("equal members") {
            let lists = members.map {
                exchange("GET", "/members", [:], port: setups[$0].peerPort)?.text
            }
            return Set(lists.map { $0?.ranges(of: "isLearner").count }).count == 1
        }
    }

    /// The part `sharedLog` of a kvd's status.
    func sharing(on n: Int) -> JSON? { get("/v2/status", on: n)?["sharedLog"] as? JSON }
}
