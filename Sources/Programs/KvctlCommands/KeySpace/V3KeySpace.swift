import KVClient
import Synchronization
import TextFormats

/// The keys of the v3 API.
///
/// A directory `/a` stands for the key `/a` and the keys that begin with `/a/`. With its slash it
/// stands only for the latter, and the empty one stands for all keys.
final class V3KeySpace: KeySpace {
    typealias V3 = KVClient.V3

    let hasDirectories = false
    let client: V3
    /// The leases that were read, each with its end in Unix seconds.
    private let leaseEnds = Mutex<[V3.LeaseID: Int64]>([:])
    /// Keys that are written with the same end share a lease.
    private let granted = Mutex<[Int64: Task<V3.LeaseID, any Error>]>([:])

    init(_ client: V3) { self.client = client }

    private static var now: Int64 { Console.unixNanoseconds / 1_000_000_000 }

    static func prefix(of directory: ByteString) -> ByteString {
        directory == "" ? "" : directory.asDirectory
    }

    // MARK: Reading

    func entry(_ kv: V3.KeyValue) async throws -> Entry {
        var entry = Entry(key: kv.key, value: kv.value, modified: UInt64(clamping: kv.modRevision))
        guard let id = kv.lease else { return entry }
        var end = leaseEnds.withLock { $0[id] }
        if end == nil {
            // The server rounds down, and a lease that has just ended has no time.
            end = Self.now + 1 + (try await client.lease(id)?.remaining.components.seconds ?? -1)
            leaseEnds.withLock { $0[id] = end }
        }
        entry.secondsToLive = end.map { max(0, $0 - Self.now) }
        entry.expiration = end.map { CivilTime(unixSeconds: $0).rfc3339 }
        return entry
    }

    func get(_ key: ByteString) async throws -> V3.KeyValue? {
        try await client.get(.key(key)).keyValues.first
    }

    func lookUp(_ key: ByteString) async throws -> Presence {
        guard let kv = try await get(key) else { return .absent }
        return .present(try await entry(kv))
    }

    /// Returns the key that has the directory's own name. A user may have rights only below it.
    func ownKey(of directory: ByteString) async throws -> V3.KeyValue? {
        guard directory != Self.prefix(of: directory) else { return nil }
        do { return try await get(directory) } catch let error as V3ClientError {
            guard error.status == .permissionDenied else { throw error }
            return nil
        }
    }

    /// Calls `body` with the keys of a directory and all below it, page by page. Throws if there
    /// are none, unless it is the root.
    func forEachPage(
        _ directory: ByteString, needsValues: Bool, _ body: ([V3.KeyValue]) async throws -> Void
    ) async throws {
        var isEmpty = true
        if let own = try await ownKey(of: directory) {
            isEmpty = false
            try await body([own])
        }
        for try await page in client.pages(
            of: .prefix(Self.prefix(of: directory)), size: 500, keysOnly: !needsValues)
        {
            isEmpty = isEmpty && page.keyValues.isEmpty
            try await body(page.keyValues)
        }
        if isEmpty, directory != "", directory != "/" { throw KeyNotFound(key: directory) }
    }

    func walk(_ root: ByteString, needsValues: Bool, _ body: ([Entry]) throws -> Void) async throws
    {
        try await forEachPage(root, needsValues: needsValues) { page in
            var entries: [Entry] = []
            for kv in page {
                entries.append(needsValues ? try await entry(kv) : Entry(key: kv.key, value: ""))
            }
            try body(entries)
        }
    }

    /// Calls `body` with the keys that begin with `prefix`, page by page. Keys with a further slash
    /// come as one name that ends there, without a `kv`, and are not read.
    func forEachName(
        beginningWith prefix: ByteString, needsValues: Bool = false,
        _ body: ([(name: ByteString, kv: V3.KeyValue?)]) async throws -> Bool
    ) async throws {
        let end = V3.Keys.prefix(prefix).rangeEnd
        var get = V3.Get(.prefix(prefix), limit: 200)
        get.isKeysOnly = !needsValues
        while true {
            let page = try await client.get(get)
            var names: [(name: ByteString, kv: V3.KeyValue?)] = []
            for kv in page.keyValues {
                let slash = kv.key.bytes.dropFirst(max(1, prefix.bytes.count)).firstIndex(
                    of: ByteString.slash)
                let name = slash.map { ByteString(kv.key.bytes[...$0]) } ?? kv.key
                if name != names.last?.name { names.append((name, slash == nil ? kv : nil)) }
            }
            guard try await body(names), page.hasMore, let last = names.last else { return }
            let next =
                last.kv == nil
                ? V3.Keys.prefix(last.name).rangeEnd : ByteString(last.name.bytes + [0])
            get.keys = .from(next, before: end.bytes == [0] ? nil : end)
            get.revision = get.revision ?? page.revision
        }
    }

    func names(beginningWith prefix: String) async throws -> [String] {
        var found: [String] = []
        try await forEachName(beginningWith: ByteString(prefix)) { names in
            found += names.compactMap(\.name.text)
            return found.count < 5000
        }
        return found
    }

    /// Returns whether the directory has a key; false after an error.
    func hasAny(_ directory: ByteString) async -> Bool { (try? await contains(directory)) == true }

    func contains(_ directory: ByteString) async throws(V3ClientError) -> Bool {
        for keys in [
            V3.Keys.prefix(directory == "/" ? "" : Self.prefix(of: directory)), .key(directory),
        ] {
            var get = V3.Get(keys, limit: 1)
            (get.isKeysOnly, get.isSerializable) = (true, true)
            if try await !client.get(get).keyValues.isEmpty { return true }
        }
        return false
    }

    // MARK: Writing

    func write(_ key: ByteString, _ value: ByteString?, ttl: Int64?) async throws {
        guard let value else { return }
        let lease = ttl.map { ttl in
            granted.withLock { [client] granted in
                let end = Self.now + ttl
                let task =
                    granted[end] ?? Task { try await client.grantLease(ttl: .seconds(ttl)).id }
                granted[end] = task
                return task
            }
        }
        try await client.put(key, value, lease: try await lease?.value)
    }

    /// The server checks the rights and the size of both branches of a transaction.
    func checkWrite(_ key: ByteString, _ value: ByteString) async throws {
        try await client.transaction(
            if: [.version(of: .key(key), .less, 0)], then: [.put(key, value)])
    }

    func replace(_ old: Entry?, at key: ByteString, by value: ByteString) async throws -> Bool {
        var put = V3.Put(key, value)
        put.keepsLease = old != nil
        let revision = Int64(clamping: old?.modified ?? 0)
        return try await client.transaction(
            if: [.modRevision(of: .key(key), .equal, revision)], then: [.put(put)]
        ).succeeded
    }
}
