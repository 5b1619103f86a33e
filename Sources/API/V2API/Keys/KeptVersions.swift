internal import V2Store
internal import NIOPosix

/// Versions of the store for clients that read a listing page by page.
///
/// The last few are kept, each for a minute after its last use. A version costs as much memory as
/// has been written since.
struct KeptVersions {
    static let countMax = 8
    static let restNanoseconds: Int64 = 60_000_000_000

    private var versions: [(tree: Tree, usedAt: Int64, isSpare: Bool)] = []
    private var historyNumber: UInt64?

    /// Keeps `tree`. If there are too many versions, drops the least recently used one.
    ///
    /// - Parameter isSpare: its client has continued a listing without a version, so it goes first.
    mutating func keep(_ tree: Tree, isSpare: Bool, now: Int64) {
        let wasSpare = versions.first { $0.tree.index == tree.index }?.isSpare ?? true
        if version(tree.index, now: now) == nil {
            if versions.count == Self.countMax {
                drop(versions.lastIndex(where: \.isSpare) ?? versions.count - 1)
            }
            versions.insert((tree, now, false), at: 0)
        }
        versions[0].isSpare = isSpare && wasSpare
    }

    /// Returns the version with the store's index `index`, if it is kept, and counts this as a use.
    mutating func version(_ index: UInt64, now: Int64) -> Tree? {
        guard let position = versions.firstIndex(where: { $0.tree.index == index }) else {
            return nil
        }
        let found = versions.remove(at: position).tree
        versions.insert((found, now, false), at: 0)
        return found
    }

    /// Drops all versions if the state was repaired, or needs their memory for a snapshot.
    mutating func follow(historyNumber: UInt64, lacksKeys: Bool) {
        let isReplaced = historyNumber != self.historyNumber ?? historyNumber
        self.historyNumber = historyNumber
        if isReplaced || lacksKeys { versions.indices.reversed().forEach { drop($0) } }
    }

    mutating func dropUnused(now: Int64) {
        for position in versions.indices.reversed()
        where now - versions[position].usedAt >= Self.restNanoseconds {
            drop(position)
        }
    }

    private mutating func drop(_ position: Int) {
        let old = versions.remove(at: position).tree
        // Freeing nodes that only this version has can take long.
        NIOThreadPool.singleton.submit { _ in withExtendedLifetime(old) {} }
    }
}
