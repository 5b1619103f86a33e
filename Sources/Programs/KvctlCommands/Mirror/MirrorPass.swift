import KVClient

/// One copy and the changes after it, in the source's API.
///
/// A source of v2 (`TreePass`) is read as one tree, is written key by key, and must be polled for
/// renewed TTLs. A source of v3 (`RevisionPass`) is read in pages, is written in transactions, and
/// has leases.
protocol MirrorPass: Sendable {
    associatedtype Item: Sendable

    /// Calls `body` for each key of either side, in order.
    func merge(
        _ body: (ByteString, _ wanted: Item?, _ there: Item?) async throws -> Void) async throws
    func areAlike(_ wanted: Item, _ there: Item) -> Bool
    /// Whether the target's item must be removed before the wanted one can be written.
    func obstructs(_ there: Item, _ wanted: Item) -> Bool

    /// Returns whether the key is written. That may wait until `finishCopy`, as may a removal.
    func put(_ key: ByteString, _ wanted: Item, over there: Item?) async throws -> Bool
    func remove(_ key: ByteString, _ there: Item) async throws
    /// Returns the source's position that was merged, in words.
    func finishCopy() async throws -> String
    func summary(count: Int, written: Int, removed: Int) -> String

    /// Writes the changes after the copy. Returns when some were missed.
    func follow(recordingIn mirrored: MirroredKeys) async throws
    /// Keeps the keys from expiring that the source renews. Returns if only a new copy can.
    func keepAlive() async throws
    var reasonToCopyAgain: String { get }
    /// Gives the target the source's present state of a key. Returns false if that has changed
    /// meanwhile.
    func correct(_ key: ByteString, after kinds: Set<LateWrites.Kind>) async throws -> Bool
}

enum MirrorPurpose { case comparison, copy, following }
