import KVClient
import Synchronization

/// A mirror's pass over the v3 keys below a prefix. Both sides are merged page by page, and the
/// target is written in transactions.
final class RevisionPass: MirrorPass {
    typealias Item = KVClient.V3.KeyValue

    let reasonToCopyAgain = "changes were missed, or a lease has ended"
    private let source: KVClient.V3
    private let target: KVClient.V3
    private let prefix: ByteString
    private let leases: MirroredLeases
    private let writer: RevisionWriter
    private let revision = Atomic<Int64>(0)
    private let unwritten = Mutex<[RevisionWriter.Change]>([])

    init(
        source: KVClient.V3, target: KVClient.V3, prefix: ByteString, skipped: SkippedKeys,
        late: LateWrites
    ) {
        (self.source, self.target, self.prefix) = (source, target, prefix)
        leases = MirroredLeases(source: source, target: target)
        writer = RevisionWriter(target: target, leases: leases, skipped: skipped, late: late)
    }

    func merge(_ body: (ByteString, Item?, Item?) async throws -> Void) async throws {
        var (left, right) = (PageCursor(source, prefix), PageCursor(target, prefix))
        while let key = [try await left.peek()?.key, try await right.peek()?.key].compactMap(\.self)
            .min()
        {
            try await body(key, left.take(if: key), right.take(if: key))
        }
        revision.store(left.revision, ordering: .relaxed)
    }

    func areAlike(_ wanted: Item, _ there: Item) -> Bool {
        wanted.value == there.value && wanted.lease == there.lease
    }

    func obstructs(_ there: Item, _ wanted: Item) -> Bool { false }

    func put(_ key: ByteString, _ wanted: Item, over there: Item?) async throws -> Bool {
        if let there, areAlike(wanted, there) {
            guard let lease = wanted.lease else { return false }
            // The target's pages are of an earlier revision, so they can show an expired key.
            guard try await leases.provide(lease), leases.hasGranted(lease) else { return false }
        }
        try await add((key, wanted))
        return true
    }

    func remove(_ key: ByteString, _ there: Item) async throws { try await add((key, nil)) }

    private func add(_ change: RevisionWriter.Change) async throws {
        let full = unwritten.withLock { changes in
            changes.append(change)
            return changes.count < 1000 ? [] : exchange(&changes, with: [])
        }
        try await writer.write(full)
    }

    func finishCopy() async throws -> String {
        try await writer.write(unwritten.withLock { exchange(&$0, with: []) })
        return "revision \(revision.load(ordering: .relaxed))"
    }

    func summary(count: Int, written: Int, removed: Int) -> String {
        "\(count) keys, \(written + removed) written or removed"
    }

    func follow(recordingIn mirrored: MirroredKeys) async throws {
        let watch = source.watch(.prefix(prefix), after: revision.load(ordering: .relaxed))
        for try await event in watch {
            guard case .changes(let changes) = event else { return }
            for change in changes { mirrored.record(change.key, exists: true) }
            try await writer.write(changes.map { ($0.key, $0.current) })
            for change in changes { mirrored.record(change.key, exists: change.current != nil) }
        }
    }

    func keepAlive() async throws { try await leases.keepAlive() }

    func correct(_ key: ByteString, after _: Set<LateWrites.Kind>) async throws -> Bool {
        let wanted = try await source.get(.key(key)).keyValues.first
        try await writer.write([(key, wanted)])
        return try await source.get(.key(key)).keyValues.first == wanted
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
