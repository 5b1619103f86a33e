internal import CKvd
package import V3Model

/// An entry of etcd's bucket `key`: one put or deletion.
package struct Record: Equatable, Sendable {
    package var main: Int64
    /// Counts the changes of one revision from 0.
    package var sub: Int64
    /// For a deletion it has the key alone.
    package var kv: KeyValue
    package var isDeletion: Bool

    package init(main: Int64, sub: Int64, kv: KeyValue, isDeletion: Bool = false) {
        (self.main, self.sub, self.kv, self.isDeletion) = (main, sub, kv, isDeletion)
    }

    @inline(__always)
    init(_ change: Change) {
        let kv =
            change.isDeletion ? change.kv.withKey { KeyValue(deletionOf: $0, at: 0) } : change.kv
        self.init(main: change.main, sub: Int64(change.sub), kv: kv, isDeletion: change.isDeletion)
    }
}

/// Yields records in order of revision: first old versions of keys, and then changes.
///
/// The first call of `next` sorts the old versions, which takes `MemoryCost.ordering` for each. So
/// a cursor can be made on any thread, but should be read on one that may block.
package struct RecordCursor: IteratorProtocol, Sequence, Sendable {
    private struct OldVersion {
        let kv: KeyValue
        let main: Int64
        let sub: UInt32
    }

    private static let prefetchCount = 16
    /// An object with a short value. The processor recognizes a longer one by itself.
    private static let prefetchBytes = 384

    private var keys: KeyCursor?
    /// The next one is the last.
    private var oldVersions: [OldVersion] = []
    private var changes: ChangeCursor
    private let firstRevision: Int64
    /// An array that grows would need three times its size. Pages that stay untouched cost nothing.
    private let keyCountMax: Int
    /// The record of `RevisionView.raisedRevision`, until it is yielded.
    private var mark: Record?
    /// The record after the mark.
    private var held: Record?

    /// Yields the versions at `keysRevision` that are below `firstRevision`, and then all changes
    /// from `firstRevision` on.
    init(_ view: RevisionView, keysAt keysRevision: Int64, changesFrom firstRevision: Int64) {
        if firstRevision > 1 { keys = view.space.keys(within: .all, at: keysRevision) }
        changes = view.changes(from: firstRevision)
        (self.firstRevision, keyCountMax) = (firstRevision, view.keyCount + view.eventCount)
        guard view.raisedRevision > 0 else { return }
        mark = (try? [UInt8]().withUnsafeBytes { try KeyValue.decode($0) }).map {
            Record(main: view.raisedRevision, sub: 0, kv: $0)
        }
    }

    package mutating func next() -> Record? {
        if case (.none, .none) = (mark, held) { return nextOfKeys() }
        let record = held.take() ?? nextOfKeys()
        guard let main = mark?.main, main <= record?.main ?? .max else { return record }
        held = record
        return mark.take()
    }

    private mutating func nextOfKeys() -> Record? {
        if case .some = keys, let keys = keys.take() { sortOldVersions(of: keys) }
        guard let old = oldVersions.popLast() else { return changes.nextRecord() }
        if oldVersions.count.isMultiple(of: Self.prefetchCount) { prefetchOldVersions() }
        if oldVersions.isEmpty { oldVersions = [] }
        return Record(main: old.main, sub: Int64(old.sub), kv: old.kv)
    }

    /// In the order of revision, they are spread all over the heap. Each begins with its `kv`.
    private func prefetchOldVersions() {
        let addresses = oldVersions.suffix(Self.prefetchCount).withUnsafeBytes { bytes in
            stride(from: 0, to: bytes.count, by: MemoryLayout<OldVersion>.stride).map {
                bytes.load(fromByteOffset: $0, as: Int.self)
            }
        }
        kvd_prefetch_objects(addresses, addresses.count, Self.prefetchBytes)
    }

    private mutating func sortOldVersions(of keys: KeyCursor) {
        var keys = keys
        oldVersions.reserveCapacity(keyCountMax)
        while let version = keys.nextVersion() {
            let main = version.kv.modRevision
            guard main < firstRevision else { continue }
            oldVersions.append(OldVersion(kv: version.kv, main: main, sub: version.sub))
        }
        oldVersions.sort { ($0.main, $0.sub) > ($1.main, $1.sub) }
    }
}

extension RevisionView {
    /// Returns what etcd's bucket `key` holds once its compaction has finished.
    package func records() -> RecordCursor {
        RecordCursor(self, keysAt: compactRevision, changesFrom: compactRevision)
    }
}
