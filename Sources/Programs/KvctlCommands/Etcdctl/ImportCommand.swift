import Foundation
import KVClient

/// `import`: the keys of a snapshot of etcd 0.4, set one by one.
enum ImportCommand {
    private struct Key: Sendable {
        var path: String
        var value: String
        /// 0 if the key does not expire.
        var ttl: Int
    }

    static func run(_ context: EtcdctlContext) async throws {
        let path = context.own.text("snap")
        guard let data = FileManager.default.contents(atPath: path) else {
            Console.print(
                path.isEmpty
                    ? "no snapshot file provided (use --snap)"
                    : "cannot read snapshot file \(path)")
            throw Exit(1)
        }
        let count = context.own.integer("c")
        Console.print("starting to import snapshot \(path) with \(count) clients")
        let client = try await context.client()
        guard let snapshot = try? JSONDecoder().decode(OldSnapshot.self, from: data) else {
            throw context.fail(ClusterError("\(path) is not a snapshot of etcd 0.4"), code: 1)
        }
        let root = snapshot.root
        var keys: [Key] = []
        if let root { collect(root, "/", to: &keys) } else { GoLog.print("entering dir: /") }
        for hidden in context.own.all("hidden").map(\.text) {
            guard let node = root?.find(hidden) else {
                throw context.fail(ClusterError("100: Key not found (\(hidden)) [0]"), code: 4)
            }
            collect(node, hidden.hasPrefix("/") ? hidden : "/" + hidden, to: &keys)
        }
        for key in keys { try await set(key, client) }
        Console.print("finished importing \(keys.count) keys")
    }

    private static func collect(_ node: OldSnapshot.Node, _ path: String, to keys: inout [Key]) {
        guard let children = node.children else {
            let left = node.expiration.map { Int($0.timeIntervalSinceNow.rounded(.up)) } ?? 0
            keys.append(Key(path: path, value: node.value ?? "", ttl: left))
            return
        }
        GoLog.print("entering dir: \(path)")
        for (name, child) in children.sorted(by: { $0.key < $1.key }) where !name.hasPrefix("_") {
            collect(child, path == "/" ? "/\(name)" : "\(path)/\(name)", to: &keys)
        }
    }

    private static func set(_ key: Key, _ client: ClusterClient) async throws {
        GoLog.print("copying key: \(key.path)")
        var ttl = key.ttl
        if ttl != 0, ttl < 300 {
            GoLog.print("extending key \(key.path)'s ttl to 300 seconds")
            ttl = 300
        }
        var action = KeyAction("PUT", CommandWord(key.path))
        action.send("value", Array(key.value.utf8))
        action.send(ttl: ttl)
        do throws(ClusterError) {
            _ = try await action.perform(client, until: ContinuousClock.now + .seconds(60))
        } catch {
            GoLog.print("failed to copy key: \(error)")
            throw Exit(1)
        }
    }
}

/// The snapshot format of etcd 0.4.
private struct OldSnapshot: Decodable {
    final class Node: Decodable {
        let value: String?
        /// Nil for a key.
        let children: [String: Node]?
        let expireTime: String?

        private enum CodingKeys: String, CodingKey {
            case value = "Value"
            case children = "Children"
            case expireTime = "ExpireTime"
        }

        /// Years before 2000 stand for keys that do not expire.
        var expiration: Date? {
            guard let expireTime, expireTime >= "2000" else { return nil }
            return ISO8601DateFormatter().date(
                from: expireTime.replacing(/\.\d+/, with: ""))
        }

        func find(_ path: String) -> Node? {
            path.split(separator: "/").reduce(self as Node?) { $0?.children?[String($1)] }
        }
    }

    let root: Node?

    private enum CodingKeys: String, CodingKey { case root = "Root" }
}
