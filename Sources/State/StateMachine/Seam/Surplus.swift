import Platform
package import RaftModel
import V2Store
import V3Model
import V3Store

/// The memory of an entry that its size does not show. A few bytes can delete all keys, copy a
/// large value, or imply a thousand directories.
package struct Surplus: Equatable, Sendable {
    /// For values that it copies into the store, and for directories.
    var addedBytes = 0
    /// For the copy of a v2 value, which stays only while a response or a snapshot needs it.
    var repeatedBytes = 0
    /// See `CommandCost.deletedCount`.
    var deletedCount = 0
    /// The keys that it deletes, without the margin of `deletedCount`.
    var eventCount = 0
    /// The puts that keep the value of their key.
    var copyCount = 0

    static let peakBytesPerKey = MemoryCost.deletion - MemoryCost.ordering

    /// It takes this much while no reader keeps the old keys, as in a replay.
    var leastBytes: Int { addedBytes + repeatedBytes + eventCount * MemoryCost.change }
    var peakBytes: Int { addedBytes + repeatedBytes + deletedCount * Self.peakBytesPerKey }
}

extension Surplus {
    init(_ command: V3Command, in store: RevisionStore) {
        let cost = CommandCost(command, in: store)
        var eventCount = cost.deletedCount
        if case .leaseRevoke(let lease) = command {
            eventCount = store.view.keyCount(ofLease: lease.id)
        }
        self.init(
            addedBytes: cost.copiedBytes, deletedCount: cost.deletedCount,
            eventCount: eventCount, copyCount: cost.copyCount)
    }
}

extension V3State {
    /// A smaller surplus is not worth running the checks of its command twice.
    private static let uncheckedBytesMax = 64 << 10
    /// The compares get as much time as a few turns.
    private static let compareBudget = 20_000

    /// Returns what is left of `surplus` after the entry's rights and compares.
    func narrow(_ surplus: Surplus, of entry: V3Entry) -> Surplus {
        guard surplus.peakBytes > Self.uncheckedBytesMax else { return surplus }
        let keys = store.view
        do {
            // In a shared log, etcd's release decides on the rights.
            if mode.isOwn {
                try users.authorize(entry.command, by: entry.header.caller, leases: keys.firstKey)
            }
        } catch {
            return Surplus()
        }
        guard case .txn(let request) = entry.command,
            let operations = keys.operations(of: request, budget: Self.compareBudget)
        else { return surplus }
        return Surplus(.txn(TxnRequest(success: operations)), in: store)
    }
}

extension MemberState {
    /// The most that the deletions of this state's keys take while no reader keeps the old ones.
    package var deletionBytesMax: Int { v3.store.keyCount * MemoryCost.change }

    /// Returns the most surplus of the next entries, without deletions. It decodes them.
    package func addedBytesMax(of entries: [Entry]) -> Int {
        // An earlier entry can have replaced the value that a later one copies.
        let largestBytes = entries.lazy.map(\.data.count).max() ?? 0
        return entries.lazy.compactMap(surplus).reduce(0) {
            $0 + $1.addedBytes + $1.repeatedBytes + $1.copyCount * largestBytes
        }
    }

    /// Returns nil if the size of its entry covers the request. Directories that exist count, too.
    @inline(__always)
    func surplus(of request: RequestView, entryBytes: Int) -> Surplus? {
        var surplus = Surplus()
        let valueBytes = repeatedNode(of: request)?.valueBytesCount ?? 0
        if valueBytes > max(Self.repeatedBytesMin, entryBytes) {
            surplus.repeatedBytes = valueBytes
        }
        let coveredCount = entryBytes * MemoryCeiling.growthMax / Self.nodeBytes + 2
        if request.path.count / 2 > coveredCount, request.mayAddKeys {
            surplus.addedBytes = max(0, request.depth - coveredCount) * Self.nodeBytes
        }
        return surplus.leastBytes > 0 ? surplus : nil
    }

    private func surplus(of entry: Entry) -> Surplus? {
        guard entry.kind == .normal else { return nil }
        guard LogCommand(entry.data) != .v3 else {
            return (try? V3Entry.decode(entry.data)).map { Surplus($0.command, in: v3.store) }
        }
        return entry.data.withUnsafeBytes { bytes in
            (try? RequestView.decode(bytes)).flatMap { surplus(of: $0, entryBytes: bytes.count) }
        }
    }
}
