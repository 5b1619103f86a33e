import KVClient

/// Copies the v3 keys below a prefix to another cluster, and follows their changes.
///
///     source at revision R ─┐
///                           ├─ merged page by page ──▶ differences ──▶ transactions
///     target ───────────────┘
///     source after R ──▶ changes ────────────────────────────────────▶ transactions
///
/// The copy is made anew if a compaction drops changes, or a lease ends on the target only.
struct RevisionMirror: MirrorEngine {
    let source: KVClient.V3
    let target: KVClient.V3
    let prefix: ByteString
    /// Whether to remove keys that exist only on the target.
    let prunes: Bool
    let skipped: SkippedKeys

    var name: String { prefix == "" ? "all keys" : prefix.description }

    func run(follows: Bool) async throws {
        var mirrored: Set<ByteString> = []
        var hasCopied = false
        while true {
            let leases = MirroredLeases(source: source, target: target)
            let writer = RevisionWriter(target: target, leases: leases, skipped: skipped)
            do {
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask { try await leases.keepAlive() }
                    defer { group.cancelAll() }
                    let revision = try await copy(&mirrored, writer)
                    guard follows else { return }
                    hasCopied = true
                    Console.note("\(name): following the changes after revision \(revision)")
                    group.addTask { try await follow(after: revision, writer) }
                    defer { mirrored.formUnion(writer.written) }
                    try await group.next()
                }
                guard follows else { return }
                Console.note("\(name): changes were missed, or a lease has ended; copying again")
            } catch let error as V3ClientError {
                var isPassing = error.status == .compacted
                if case .unavailable = MirrorError(error, hasWritten: true), hasCopied {
                    isPassing = true
                }
                guard isPassing else { throw error }
                Console.note("kvctl: \(error); copying again")
                try await Task.sleep(for: .seconds(1))
            }
        }
    }

    func differences(_ body: (MirrorDifference, ByteString) -> Void) async throws {
        _ = try await merge { key, wanted, there in
            guard wanted?.value != there?.value || wanted?.lease != there?.lease else { return }
            body(MirrorDifference(atSource: wanted != nil, atTarget: there != nil), key)
        }
    }

    /// Returns the source's revision that was copied.
    private func copy(_ mirrored: inout Set<ByteString>, _ writer: RevisionWriter) async throws
        -> Int64
    {
        var (count, written, extra) = (0, 0, 0)
        var changes: [RevisionWriter.Change] = []
        let revision = try await merge { key, wanted, there in
            let wasMirrored =
                wanted == nil ? mirrored.remove(key) != nil : !mirrored.insert(key).inserted
            if wanted != nil { count += 1 }
            if wanted?.value == there?.value, wanted?.lease == there?.lease {
                if let lease = wanted?.lease { _ = try await writer.leases.provide(lease) }
            } else if wanted != nil || prunes || wasMirrored {
                changes.append((key, wanted))
                written += 1
            } else {
                extra += 1
            }
            guard changes.count == 1000 else { return }
            try await writer.write(changes)
            changes = []
        }
        try await writer.write(changes)
        noteCopy("\(count) keys, \(written) written or removed", extraCount: extra)
        return revision
    }

    /// Returns when changes were missed.
    private func follow(after revision: Int64, _ writer: RevisionWriter) async throws {
        for try await event in source.watch(.prefix(prefix), after: revision) {
            guard case .changes(let changes) = event else { return }
            try await writer.write(changes.map { ($0.key, $0.current) })
        }
    }

    /// Calls `body` for each key of either side, in order. Returns the source's revision.
    private func merge(
        _ body: (ByteString, _ wanted: KVClient.V3.KeyValue?, _ there: KVClient.V3.KeyValue?)
            async throws -> Void
    ) async throws -> Int64 {
        var (left, right) = (PageCursor(source, prefix), PageCursor(target, prefix))
        while let key = [try await left.peek()?.key, try await right.peek()?.key].compactMap(\.self)
            .min()
        {
            try await body(key, left.take(if: key), right.take(if: key))
        }
        return left.revision
    }
}

/// The keys below a prefix at one revision, one by one.
private struct PageCursor {
    private(set) var revision: Int64 = 0
    private var pages: KVClient.V3.Pages.AsyncIterator
    private var rest: ArraySlice<KVClient.V3.KeyValue> = []

    init(_ client: KVClient.V3, _ prefix: ByteString) {
        pages = client.pages(of: .prefix(prefix), size: 500).makeAsyncIterator()
    }

    mutating func peek() async throws -> KVClient.V3.KeyValue? {
        if rest.isEmpty, let page = try await pages.next() {
            (revision, rest) = (page.revision, page.keyValues[...])
        }
        return rest.first
    }

    mutating func take(if key: ByteString) -> KVClient.V3.KeyValue? {
        rest.first?.key == key ? rest.popFirst() : nil
    }
}
