/// The create revisions of the keys with which one event loop has lately handed out locks. No call
/// that gave up will delete such a key, so a repeated `Lock` of its holder needs no write.
final class RecentHolders {
    private static let countMax = 1024

    private var revisions: Set<Int64> = []

    func contains(_ revision: Int64) -> Bool { revisions.contains(revision) }

    func insert(_ revision: Int64) {
        if revisions.count >= Self.countMax { revisions.removeAll(keepingCapacity: true) }
        revisions.insert(revision)
    }
}
