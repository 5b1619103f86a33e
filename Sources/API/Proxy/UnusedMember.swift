package import Storage
package import StorageIO

/// The directory of a member that never started, because discovery found its cluster full.
package enum UnusedMember {
    /// Removes `member/` if it contains nothing of value. Otherwise it stays, and the data dir
    /// still counts as a member's.
    package static func remove(
        from dataDirectory: String, storage: some FileStorage
    ) throws(DataDirectoryError) {
        guard case .member = try DataDirectoryKind.inspect(dataDirectory, storage: storage) else {
            return
        }
        let path = "\(dataDirectory)/member"
        do throws(StorageError) {
            let found = try storage.list(path)
            for name in found {
                guard try isNothing(name, in: path, storage) else { return }
            }
            for name in found { try storage.remove("\(path)/\(name)") }
            try storage.remove(path)
            try storage.syncDirectory(dataDirectory)
        } catch {
            throw DataDirectoryError(.storage(error), path: dataDirectory)
        }
    }

    private static func isNothing(
        _ name: String, in path: String, _ storage: some FileStorage
    ) throws(StorageError) -> Bool {
        if names.contains(name) { return true }
        let inner = "\(path)/\(name)"
        guard try storage.kind(of: inner) == .directory else { return false }
        return try storage.list(inner).isEmpty
    }

    /// Files that can be deleted without loss.
    private static let names = Set(
        // A discovering member leaves these to resume after an interruption.
        ["LOCK", "discovery"] + DataDirectoryNote.allCases.map(\.rawValue))
}
