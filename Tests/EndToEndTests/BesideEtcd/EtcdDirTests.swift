import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// Starts kvd on data dirs of real etcd servers.
@Suite(.long, .serialized) struct EtcdDirTests {
    private static let fixtures = Fixture.root.appending(path: "etcd")

    private func unpack(_ name: String, into folder: TemporaryDirectory) throws -> String {
        try Fixture.unpack(name, into: folder.path)
        return folder.path(name)
    }

    private func expected(_ name: String) throws -> [String: Any] {
        let data = try Data(
            contentsOf: Self.fixtures.appending(path: "\(name).expected.json"))
        return try #require(try JSONSerialization.jsonObject(with: data) as? [String: Any])
    }

    private func start(
        _ dir: String, _ folder: TemporaryDirectory, _ more: [String] = []
    ) throws -> KvdProcess {
        try MemberSetup(in: folder, dataDirectory: dir)
            .start(.dataDirectory, adding: MemberSetup.fastTiming + more)
    }

    /// Compares each key with etcd's answer: values and indices.
    private func keys(_ node: [String: Any]) -> [String: String] {
        var keys: [String: String] = [:]
        if let key = node["key"] as? String, node["dir"] as? Bool != true {
            keys[key] =
                """
                \(node["value"] ?? "") \(node["modifiedIndex"] ?? "") \
                \(node["createdIndex"] ?? "")
                """
        }
        for child in node["nodes"] as? [[String: Any]] ?? [] {
            keys.merge(self.keys(child)) { $1 }
        }
        return keys
    }

    private func root(of answer: Any?) throws -> [String: Any] {
        let answer = try #require(answer as? [String: Any])
        if let node = answer["node"] as? [String: Any] { return node }
        if let body = answer["body"] as? [String: Any] {
            return try #require(body["node"] as? [String: Any])
        }
        let text = try #require(answer["body"] as? String)
        let json = try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any]
        return try #require(json?["node"] as? [String: Any])
    }

    @Test(arguments: ["v2.0.13-single", "v2.3.8-segments", "v2.3.8-killed", "v2.3.8-torn-tail"])
    func opensAndGoesOn(_ name: String) throws {
        let folder = try TemporaryDirectory()
        let dir = try unpack(name, into: folder)
        let kvd = try start(dir, folder, ["--snapshot-count", "5"])
        try kvd.waitReady()
        let client = try HTTPConnection(port: kvd.clientPort)
        let answer = try client.request("GET", "/v2/keys/?recursive=true&sorted=true")
        let seen = keys(answer.node)
        let wanted = try expected(name)
        // The answers of a real 2.3.8 on a copy of the data dir, if it could open it.
        let dirs = wanted["dirs"] as? [String: [String: Any]]
        let opened = dirs?.values.first?["openedBy2.3.8"] as? [String: Any]
        let etcds = keys(try root(of: opened?["keys"] ?? wanted["answer"]))
        #expect(etcds.count > 5)
        for (key, value) in etcds where !key.contains("ttl") {
            #expect(seen[key] == value, "\(key)")
        }
        #expect(kvd.log.contains("etcd 2 data dir"), "\(kvd.log)")
        // kvd takes its own snapshots, and starts from them.
        for number in 0..<400 {
            let put = try client.request(
                "PUT", "/v2/keys/kvds-own/\(number)", form: "value=\(number)")
            try #require(put.status == 201, "\(put.text)")
        }
        try waitUntil("a snapshot of its own") {
            let names = try FileManager.default.contentsOfDirectory(atPath: "\(dir)/member/snap")
            return names.contains { $0.hasSuffix(".ksnap") }
        }
        kvd.stop(SIGKILL)
        let again = try start(dir, folder)
        try again.waitReady()
        let after = try HTTPConnection(port: again.clientPort)
            .request("GET", "/v2/keys/?recursive=true")
        let kept = keys(after.node)
        #expect(kept["/kvds-own/399"] != nil)
        for (key, value) in etcds where !key.contains("ttl") { #expect(kept[key] == value) }
    }

    @Test func aFlippedByteIsRefused() throws {
        let folder = try TemporaryDirectory()
        let kvd = try start(try unpack("v2.3.8-flipped-byte", into: folder), folder)
        #expect(kvd.wait() == 1)
        #expect(kvd.log.contains("the log is damaged"), "\(kvd.log)")
    }

    /// Compares the v2 store of an etcd 3, node for node.
    @Test(arguments: ["v3.4.23-v2", "v3.5.16-v2", "v3.5.16-v2-log-only"])
    func etcd3sV2DataIsTakenOver(_ name: String) throws {
        let folder = try TemporaryDirectory()
        let kvd = try start(try unpack(name, into: folder), folder)
        try kvd.waitReady()
        let answer = try HTTPConnection(port: kvd.clientPort)
            .request("GET", "/v2/keys/?recursive=true&sorted=true")
        let wanted = try root(of: try expected(name)["answer"])
        #expect(keys(wanted).count > 3)
        #expect(try text(answer.node) == text(wanted))
    }

    /// Removes the remaining seconds.
    private func text(_ node: [String: Any]) throws -> String {
        func still(_ node: [String: Any]) -> [String: Any] {
            var node = node
            node["ttl"] = nil
            node["nodes"] = (node["nodes"] as? [[String: Any]])?.map(still)
            return node
        }
        let data = try JSONSerialization.data(
            withJSONObject: still(node), options: [.sortedKeys, .prettyPrinted])
        return String(decoding: data, as: UTF8.self)
    }
}
