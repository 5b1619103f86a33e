package import StorageIO

extension FileStorage {
    /// Whether nothing is at the path. A failed call does not show that.
    package func lacks(_ path: String) -> Bool {
        do { return try kind(of: path) == nil } catch { return false }
    }
}
