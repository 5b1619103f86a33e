import DataDirTools
import KVClient
import TextFormats

/// `undo` in the v2 API. Its history has the previous node of each change, but not the content of a
/// removed directory. That is rebuilt from the changes since the directory was made.
struct V2UndoTarget: UndoTarget {
    let client: KVClient
    private let path: [UInt8]

    private static let concurrentWrites = 32

    init(_ client: KVClient, directory: String) {
        self.client = client
        path = directory.utf8.split(separator: ByteString.slash).flatMap { [ByteString.slash] + $0 }
    }

    private var directory: String { path.isEmpty ? "/" : ByteString(path).description }

    /// Listings and watches leave out the names below the directory that begin with `_`.
    func covers(_ key: [UInt8]) -> Bool {
        Self.isWithin(key, path)
            && !key.dropFirst(path.count).split(separator: ByteString.slash)
                .contains { $0.first == UInt8(ascii: "_") }
    }

    private static func isWithin(_ key: [UInt8], _ directory: [UInt8]) -> Bool {
        key == directory || key.starts(with: directory + [ByteString.slash])
    }

    func present() async throws -> PastKeys {
        let (root, index) = try await client.treeOrNothing(directory, isRecursive: true)
        var keys: [[UInt8]: KeyVersion] = [:]
        for node in root.map({ [$0] + $0.descendants }) ?? [] where node.key != "/" {
            keys[Array(node.key.utf8)] = KeyVersion(node)
        }
        return PastKeys(keys: keys, number: index)
    }

    func past(at number: UInt64, present: PastKeys) async throws -> PastKeys {
        guard number < present.number else { return present }
        var changes = try await history(from: number + 1, through: present.number)
        let removed = changes.filter(\.isRemoval).compactMap(\.previousNode)
            .filter { $0.isDirectory && $0.createdIndex <= number }
        if let first = removed.map(\.createdIndex).min() {
            changes = try await history(from: first, through: present.number)
        }
        // The keys that were written between the making of those directories and the point.
        var written: [[UInt8]: KeyVersion] = [:]
        for change in changes where change.storeIndex <= number {
            let key = Array(change.node.key.utf8)
            if change.isRemoval, change.previousNode?.isDirectory == true {
                written = written.filter { !Self.isWithin($0.key, key) }
            }
            written[key] = change.isRemoval ? nil : KeyVersion(change.node)
        }
        var keys = present.keys
        for change in changes.reversed() where change.storeIndex > number {
            keys[Array(change.node.key.utf8)] = change.previousNode.map(KeyVersion.init)
        }
        // Parents are made without a change of their own.
        keys = keys.filter { $0.value.value != nil || $0.value.modified <= number }
        for directory in removed.map({ Array($0.key.utf8) }) {
            for (key, version) in written where Self.isWithin(key, directory) {
                keys[key] = version
            }
        }
        return PastKeys(keys: keys.filter { covers($0.key) }, number: number)
    }

    private func history(from first: UInt64, through last: UInt64) async throws -> [KeysResponse] {
        let past = try await client.pastChanges(of: directory, recursive: true, in: first...last)
        guard past.first == first else {
            throw CommandError(
                "the history begins at index \(past.first), and this needs it from \(first) on. "
                    + "Add --from with a member's data dir, the archive or a backup.")
        }
        return past.changes
    }

    /// A key also ends with a directory that it is in.
    func ended(among keys: PastKeys) async throws -> Set<[UInt8]> {
        let now = Console.unixNanoseconds
        func hasEnded(_ key: ByteString) -> Bool {
            keys.keys[key.bytes]?.expiration ?? .max <= now || key.parent.map(hasEnded) == true
        }
        return Set(keys.keys.keys.filter { hasEnded(ByteString($0)) })
    }

    func write(_ writes: [UndoPlan.Step], ttl: Int64?) async throws -> [[UInt8]] {
        // Keys that go make room for directories, and those get their TTLs before their keys come.
        let directories = writes.filter { $0.old != nil && $0.old?.value == nil }
        var missed = try await write(concurrently: writes.filter { $0.old == nil }, ttl)
        for step in directories { missed += try await write(concurrently: [step], ttl) }
        return try await missed + write(concurrently: writes.filter { $0.old?.value != nil }, ttl)
    }

    private func write(concurrently steps: [UndoPlan.Step], _ ttl: Int64?) async throws -> [[UInt8]]
    {
        try await withThrowingTaskGroup(of: [UInt8]?.self) { group in
            var missed: [[UInt8]] = []
            for (position, step) in steps.enumerated() {
                if position >= Self.concurrentWrites, case let key?? = try await group.next() {
                    missed.append(key)
                }
                group.addTask { try await write(step, ttl) ? nil : step.key }
            }
            for try await case let key? in group { missed.append(key) }
            return missed
        }
    }

    /// Returns false if the key has changed, or if the API cannot take its bytes.
    private func write(_ step: UndoPlan.Step, _ newTTL: Int64?) async throws -> Bool {
        let value = step.old?.value.map { ByteString($0).text }
        guard let key = ByteString(step.key).text, value != .some(nil) else { return false }
        let left = step.old?.expiration.map { max(1, $0 - Console.unixNanoseconds) }
        let ttl: Duration? =
            step.action == .revive ? newTTL.map { .seconds($0) } : left.map { .nanoseconds($0) }
        do throws(KVClientError) {
            if let present = step.present, present.value == nil {
                // It fails if the directory has keys.
                try await client.deleteDirectory(key)
            } else if let present = step.present {
                let unchanged = KVClient.Comparison.modifiedIndex(present.modified)
                if case let text?? = value {
                    try await client.compareAndSwap(key, unchanged, to: text, ttl: ttl)
                    return true
                }
                try await client.delete(key, if: unchanged)
            }
            if case let text?? = value {
                try await client.create(key, value: text, ttl: ttl)
            } else if step.old != nil {
                try await client.createDirectory(key, ttl: ttl)
            }
            return true
        } catch {
            let changed: [EtcdError.Code?] = [
                .compareFailed, .keyExists, .keyNotFound, .notAFile, .notADirectory,
                .directoryNotEmpty,
            ]
            guard changed.contains(error.code) else { throw error }
            return false
        }
    }
}

extension KeyVersion {
    fileprivate init(_ node: Node) {
        self.init(
            value: node.isDirectory ? nil : Array((node.value ?? "").utf8),
            modified: node.isDirectory ? node.createdIndex : node.modifiedIndex,
            expiration: node.expirationText.flatMap { CivilTime.unixNanoseconds(rfc3339: $0) })
    }
}
