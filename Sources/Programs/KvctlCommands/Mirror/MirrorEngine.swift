import KVClient

/// Copies the keys of one directory or prefix.
///
/// The source's API decides how. A source of v2 (`MirrorRun`) is read as one tree, is written key
/// by key, and must be polled for renewed TTLs. A source of v3 (`RevisionMirror`) is read in pages,
/// is written in transactions, and has leases.
protocol MirrorEngine: Sendable {
    /// The keys, as messages name them.
    var name: String { get }
    /// - Parameter follows: whether to keep mirroring changes after the copy.
    func run(follows: Bool) async throws
    /// Calls `body` with each key that differs, in order.
    func differences(_ body: (MirrorDifference, ByteString) -> Void) async throws
}

enum MirrorDifference: String {
    case onlyAtSource = "-"
    case onlyAtTarget = "+"
    case unequal = "~"

    init(atSource: Bool, atTarget: Bool) {
        self = !atTarget ? .onlyAtSource : !atSource ? .onlyAtTarget : .unequal
    }
}

extension MirrorEngine {
    /// - Parameter extraCount: the keys that only the target has, and keeps.
    func noteCopy(_ summary: String, extraCount: Int) {
        Console.note("\(name): \(summary)")
        guard extraCount > 0 else { return }
        Console.note(
            "\(name): the target has \(extraCount) more that the source does not have. "
                + "--prune removes them.")
    }
}
