import KVClient
import Synchronization

/// The hidden directories that another scope has removed with their parent.
///
/// Scopes are written independently, so a late removal can take keys that were written after it at
/// the source.
final class EmptiedScopes: Sendable {
    private let scopes: [MirrorScope]
    private let emptied = Mutex<Set<String>>([])

    init(_ scopes: [MirrorScope]) { self.scopes = scopes }

    func recordRemoval(of directory: ByteString) {
        for scope in scopes where ByteString(scope.directory).starts(with: directory.asDirectory) {
            emptied.withLock { _ = $0.insert(scope.directory) }
        }
    }

    /// Returns whether a scope was emptied since the last call.
    @discardableResult
    func take(_ scope: MirrorScope) -> Bool {
        emptied.withLock { $0.remove(scope.directory) != nil }
    }
}
