import DataDirTools
import KVClient
import TextFormats

/// `undo` in the v2 API. Its history has the previous node of each change, but not the content of a
/// removed directory. That is rebuilt from the changes since the directory was made.
struct V2UndoTarget: UndoTarget {
    let client: KVClient
    private let path: [UInt8]

    private static let concurrentWrites = 32
    private static let unconfirmedEnd = """
        a kvd before 0.5.1 does not confirm the end of its history. If the connection stalled, \
        this plan can miss the latest changes. To be sure, upgrade the member, or add --from.
        """

    init(_ client: KVClient, directory: String) {
        self.client = client
        // The server names the keys without `.` and `..`.
        path = PercentEncoding.canonicalPath(Array("/\(directory)".utf8))
            .split(separator: ByteString.slash).flatMap { [ByteString.slash] + $0 }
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

    func present(knowing stored: PastKeys?) async throws -> PastKeys {
        let (root, index) = try await client.treeOrNothing(directory, isRecursive: true)
        var keys: [[UInt8]: KeyVersion] = [:]
        // A listing has no exact name for these keys, but an unchanged one has its old index.
        let unlisted = Dictionary(
            grouping: stored?.keys.filter { ByteString($0.key).text == nil } ?? [:]
        ) {
            $0.value.modified
        }
        for node in root.map({ [$0] + $0.descendants }) ?? [] where node.key != "/" {
            let name = Array(node.key.utf8)
            let exact = unlisted[node.modifiedIndex]?.first {
                node.isKeyLossy && $0.key.ascii == name.ascii
            }
            keys[exact?.key ?? name] = KeyVersion(node)
        }
        return PastKeys(keys: keys, number: index)
    }

    func past(at number: UInt64, present: PastKeys) async throws -> PastKeys {
        guard number < present.number else { return present }
        let history = try await client.pastChanges(
            of: directory, recursive: true, in: number + 1...present.number)
        let changes = try Self.changes(of: history, from: number + 1)
        // Several such names look alike, so their changes cannot be told apart.
        if let lossy = changes.compactMap(\.previousNode).first(where: \.isKeyLossy) {
            throw CommandError(UndoPlan.needsFiles(ByteString(lossy.key)))
        }
        let removed = changes.filter(\.isRemoval).compactMap(\.previousNode)
            .filter { $0.isDirectory && $0.createdIndex <= number }
        let written = try await keysWritten(sinceMakingOf: removed, before: changes)
        var keys = present.keys
        for change in changes.reversed() {
            keys[Array(change.node.key.utf8)] = change.previousNode.map(KeyVersion.init)
        }
        // Parents are made without a change of their own.
        keys = keys.filter { $0.value.value != nil || $0.value.modified <= number }
        for directory in removed.map({ Array($0.key.utf8) }) {
            for (key, version) in written where Self.isWithin(key, directory) {
                keys[key] = version
            }
        }
        // Such a parent needs a write only if a key has taken its place.
        for parent in Set(keys.keys.flatMap { ByteString($0).parents })
        where keys[parent] == nil && present.keys[parent]?.value != nil {
            keys[parent] = KeyVersion(value: nil, modified: 0)
        }
        var past = PastKeys(keys: keys.filter { covers($0.key) }, number: number)
        past.expiringDirectories = Set(keys.filter { !covers($0) && $1.expiration != nil }.keys)
        // A refresh raises a key's index, and watches get no change for it.
        past.refreshed = Set(past.keys.filter { $0.value.modified > number }.keys)
        if history.mayBeCut { past.notes = [Self.unconfirmedEnd] }
        if written.contains(where: { $1.expiration != nil && past.keys[$0] != nil }) {
            past.notes.append(
                "the history omits refreshes, so keys below a removed directory may have had "
                    + "other TTLs. --from has them")
        }
        return past
    }

    /// Returns the keys that were written between the making of the directories and the point.
    private func keysWritten(sinceMakingOf directories: [Node], before later: [KeysResponse])
        async throws -> [[UInt8]: KeyVersion]
    {
        guard let first = directories.map(\.createdIndex).min(), let next = later.first else {
            return [:]
        }
        let history = try await client.pastChanges(
            within: directory, from: first, before: next.storeIndex)
        var written: [[UInt8]: KeyVersion] = [:]
        for change in try Self.changes(of: history, from: first) {
            let key = Array(change.node.key.utf8)
            if change.isRemoval, change.previousNode?.isDirectory == true {
                written = written.filter { !Self.isWithin($0.key, key) }
            }
            written[key] = change.isRemoval ? nil : KeyVersion(change.node)
        }
        return written
    }

    private static func changes(of history: KVClient.PastChanges, from first: UInt64) throws
        -> [KeysResponse]
    {
        guard history.first == first else {
            throw CommandError(
                "the history begins at index \(history.first), and this needs it from \(first) on. "
                    + "Add --from with a member's data dir, the archive or a backup.")
        }
        return history.changes
    }

    /// A key also ends with a directory that it is in.
    func ended(among keys: PastKeys) async throws -> Set<[UInt8]> {
        try await checkOuterDirectories(of: keys)
        let now = Console.unixNanoseconds
        func hasEnded(_ key: ByteString) -> Bool {
            keys.keys[key.bytes]?.expiration ?? .max <= now || key.parent.map(hasEnded) == true
        }
        return Set(keys.keys.keys.filter { hasEnded(ByteString($0)) })
    }

    /// A write would make such a directory again without its TTL, and its keys would stay for good.
    private func checkOuterDirectories(of past: PastKeys) async throws {
        for parent in ByteString(path).parents.reversed()
        where past.expiringDirectories.contains(parent) {
            let name = String(decoding: parent, as: UTF8.self)
            guard try await client.treeOrNothing(name, isRecursive: false).0 == nil else {
                continue
            }
            throw CommandError(
                "\(directory) was in \(ByteString(parent)), which had a TTL and is gone. Undo that "
                    + "directory instead.")
        }
    }

    func write(_ writes: [UndoPlan.Step], ttl: Int64?) async throws -> [UndoPlan.Miss] {
        let removals = writes.filter { $0.old == nil }
        // Keys that go make room for directories, and those get their TTLs before their keys come.
        var missed = try await write(concurrently: removals.filter { !$0.removesDirectory }, ttl)
        let emptied: [UndoPlan.Step] = removals.filter(\.removesDirectory).reversed()
        for step in emptied + writes.filter({ $0.old?.isDirectory == true }) {
            missed += try await write(concurrently: [step], ttl)
        }
        return try await missed + write(concurrently: writes.filter { $0.old?.value != nil }, ttl)
    }

    private func write(concurrently steps: [UndoPlan.Step], _ ttl: Int64?) async throws
        -> [UndoPlan.Miss]
    {
        try await withThrowingTaskGroup(of: UndoPlan.Miss?.self) { group in
            var missed: [UndoPlan.Miss] = []
            for (position, step) in steps.enumerated() {
                if position >= Self.concurrentWrites, case let miss?? = try await group.next() {
                    missed.append(miss)
                }
                group.addTask { try await attempt(step, ttl) }
            }
            for try await case let miss? in group { missed.append(miss) }
            return missed
        }
    }

    private func attempt(_ step: UndoPlan.Step, _ ttl: Int64?) async throws -> UndoPlan.Miss? {
        // AsyncHTTPClient would send such a path as `/`.
        guard let key = ByteString(step.key).text else {
            let path = PercentEncoding.path(step.key)
            return UndoPlan.Miss(
                key: step.key, refusal: "its name is not UTF-8. Write /v2/keys\(path) with curl.")
        }
        do { try await write(step, to: key, ttl) } catch {
            let changed: [EtcdError.Code?] = [.compareFailed, .keyExists, .keyNotFound, .notAFile]
            if changed.contains(error.code) { return UndoPlan.Miss(key: step.key) }
            // The codes from 300 on concern the cluster, and not this key.
            var isOfKey = error.code.map { $0.rawValue < 300 } ?? false
            if case .refused(let status, _) = error { isOfKey = status < 500 }
            guard isOfKey else { throw error }
            return UndoPlan.Miss(key: step.key, refusal: error.description)
        }
        return nil
    }

    private func write(_ step: UndoPlan.Step, to key: String, _ newTTL: Int64?)
        async throws(KVClientError)
    {
        var query = ["prevExist": "false"]
        if let present = step.present {
            let unchanged =
                present.isDirectory ? ["dir": "true"] : ["prevIndex": "\(present.modified)"]
            if step.old?.isDirectory == present.isDirectory {
                query = present.isDirectory ? ["prevExist": "true"] : unchanged
            } else {
                // It fails for a directory that has keys.
                try await client.request("DELETE", key: key, unchanged)
            }
        }
        guard let old = step.old else { return }
        let left = old.expiration.map { max(0, $0 - Console.unixNanoseconds) / 1_000_000_000 + 1 }
        query["ttl"] = (step.action == .revive ? newTTL : left).map { "\($0)" }
        if old.isDirectory { query["dir"] = "true" }
        try await client.request("PUT", key: key, value: old.value, query)
    }
}

extension KeyVersion {
    fileprivate init(_ node: Node) {
        self.init(
            value: node.isDirectory ? nil : Array((node.value ?? "").utf8),
            modified: node.isDirectory ? node.createdIndex : node.modifiedIndex,
            expiration: node.expirationText.flatMap { CivilTime.unixNanoseconds(rfc3339: $0) })
        (isKeyLossy, isValueLossy) = (node.isKeyLossy, node.isValueLossy)
    }
}
