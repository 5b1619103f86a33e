import Foundation
import ProcessSupport
import TestSupport
import Testing
import TextFormats

/// The data dirs of a cluster that a released version wrote, and what that version
/// answered. `Fixtures/kvd/make-data-dirs` explains both.
final class ReleasedDataDirs {
    private let folder: TemporaryDirectory
    private let expected: [String: Any]
    private let fixture: URL
    private var members: [KvdProcess] = []

    /// Unpacks `Fixtures/kvd/NAME.tar.gz`.
    init(_ name: String) throws {
        folder = try TemporaryDirectory()
        fixture = ProcessSupport.packageFolder.appending(path: "Fixtures/kvd/\(name)")
        let json = try Data(contentsOf: fixture.appendingPathExtension("expected.json"))
        expected = try #require(try JSONSerialization.jsonObject(with: json) as? [String: Any])
        try Invocation([
            "tar", "xzf", fixture.appendingPathExtension("tar.gz").path,
            "--strip-components", "1", "-C", folder.url.path,
        ]).output()
    }

    /// Running members would write into the folder while it is removed.
    deinit { members = [] }

    /// Replaces the dir of a single member by one that is restored from `NAME.ksnap`.
    func restoreBackup() throws {
        try FileManager.default.removeItem(atPath: folder.path("m1"))
        try restore("--from", fixture.appendingPathExtension("ksnap").path)
    }

    func restoreArchive() throws { try restore("--archive", folder.path("archive")) }

    private func restore(_ option: String, _ source: String) throws {
        let dump = ProcessSupport.executable("kvd-dump").path
        try Invocation([dump, "verify", source]).output()
        try Invocation([
            dump, "restore", option, source, "--to", folder.path("m1"), "--name", "m1",
            "--initial-cluster", "m1=http://127.73.9.7:2380",
        ]).output()
    }

    private var answers: [String: Any] { expected["answers"] as? [String: Any] ?? [:] }

    /// Starts all members at their old peer URLs.
    func start() throws {
        let page = answers["/v2/members"] as? [String: Any]
        let known = try #require(page?["members"] as? [[String: Any]])
        members = try known.map { member in
            let name = try #require(member["name"] as? String)
            let peer = try #require((member["peerURLs"] as? [String])?.first)
            var setup = try MemberSetup(name, in: folder, dataDirectory: folder.path(name))
            (setup.listenPeerURL, setup.peerURL) = (peer, peer)
            // A shared log takes v2 writes only with this flag.
            let flags = fixture.path.hasSuffix("-shared") ? ["--enable-v2"] : []
            return try setup.start(.otherFlags, adding: flags + ["--snapshot-count", "20"])
        }
        for member in members { try member.waitReady() }
    }

    func kill() {
        for member in members { member.kill(SIGKILL) }
        for member in members { member.wait() }
    }

    func client() throws -> HTTPConnection { try HTTPConnection(port: members[0].clientPort) }

    /// Compares every answer of each member.
    func compareAnswers() throws {
        #expect(answers.count > 5)
        let index = try #require(expected["index"] as? Int)
        for member in members {
            let client = try HTTPConnection(port: member.clientPort)
            for (path, old) in answers {
                let new = try client.request("GET", path, headers: .basic("root", "oldest"))
                #expect(try lasting(new.json) == lasting(old), "\(path)")
                // These versions did not record how far their time was behind the wall clock, so
                // all expirations can move by the time between the last SYNC and the archive.
                let (before, after) = (expirations(old), expirations(new.json))
                let shifts = Set(zip(after, before).map { $0 - $1 })
                #expect(before.count == after.count && shifts.count <= 1, "\(path)")
                #expect(shifts.allSatisfy { (0...300_000_000_000).contains($0) }, "\(shifts)")
                if let now = new["x-etcd-index"] { #expect(Int(now) ?? 0 > index) }
            }
            try compareCalls(client)
        }
    }

    private var calls: [[String: Any]] { expected["calls"] as? [[String: Any]] ?? [] }

    private func compareCalls(_ client: HTTPConnection) throws {
        for call in calls {
            let method = try #require(call["method"] as? String)
            let request = try lasting(try #require(call["request"]))
            let new = try client.request(
                "POST", "/v3/\(method)", form: request, headers: .basic("root", "oldest"))
            #expect(try lasting(new.json) == lasting(call["answer"] ?? []), "\(method) \(request)")
        }
    }

    /// The keys that were acknowledged until the members were killed.
    func compareLoad() throws {
        let client = try client()
        let count = try #require(expected["load"] as? Int)
        for number in (0...count).dropFirst() {
            let key = try client.request("GET", "/v2/keys/_load/\(number)")
            #expect(key.node["value"] as? String == "\(number)")
            guard !calls.isEmpty else { continue }
            let range = try client.json(
                "POST", "/v3/kv/range", #"{"key":"\#("_load/\(number)".base64)"}"#)
            #expect(range.text.contains(#""value":"\#("\(number)".base64)""#))
        }
    }

    /// Writes until every member has a snapshot of this version.
    func takeSnapshots() throws {
        let folders = members.map { "\(folder.path($0.arguments[1]))/member/snap" }
        func newest() throws -> [String?] {
            try folders.map { try FileManager.default.contentsOfDirectory(atPath: $0) }
                .map { names in names.filter { $0.hasSuffix("snap") }.max() }
        }
        let (old, client) = (try newest(), try client())
        func write() throws { _ = try client.request("PUT", "/v2/keys/_new", form: "value=1") }
        // The deadline begins when a snapshot is due, however slow the writes are.
        for _ in 0...20 { try write() }
        try waitUntil("new snapshots") {
            try write()
            return try zip(old, newest()).allSatisfy { $0 != $1 }
        }
    }

    /// In Unix nanoseconds, in the order of the answer.
    private func expirations(_ value: Any) -> [Int64] {
        if let list = value as? [Any] { return list.flatMap(expirations) }
        guard let object = value as? [String: Any] else { return [] }
        let own = (object["expiration"] as? String).flatMap {
            CivilTime.unixNanoseconds(rfc3339: $0)
        }
        return [own].compactMap { $0 } + expirations(object["node"] ?? object["nodes"] ?? 0)
    }

    /// The text of an answer without what changes by itself: times, clients' ports, and headers.
    private func lasting(_ answer: Any) throws -> String {
        func strip(_ value: Any) -> Any {
            if let list = value as? [Any] { return list.map(strip) }
            guard let object = value as? [String: Any] else { return value }
            let changing = ["ttl", "TTL", "expiration", "clientURLs", "header"]
            return object.filter { !changing.contains($0.key) }.mapValues(strip)
        }
        let data = try JSONSerialization.data(
            withJSONObject: strip(answer), options: [.sortedKeys, .prettyPrinted])
        return String(decoding: data, as: UTF8.self)
    }
}

extension String {
    var base64: Self { Data(utf8).base64EncodedString() }

    /// The header line that carries a name and a password.
    static func basic(_ user: String, _ password: String) -> Self {
        "Authorization: Basic \("\(user):\(password)".base64)\r\n"
    }
}
