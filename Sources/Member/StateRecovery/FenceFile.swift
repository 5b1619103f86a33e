package import StorageIO

/// `member/FENCED`: an empty file that says that another cluster has replaced this member's.
///
/// It is no `DataDirectoryNote`, because a new case would break switches over that public enum.
package struct FenceFile<IO: FileStorage>: Sendable {
    package let path: String
    private let storage: IO

    package init(in memberPath: String, storage: IO) {
        (path, self.storage) = ("\(memberPath)/FENCED", storage)
    }

    package func exists() throws(StorageError) -> Bool { try storage.kind(of: path) != nil }

    package func create() throws(StorageError) {
        try storage.open(path, for: .creatingIfMissing).sync()
        try storage.syncDirectory(parentPath(of: path))
    }

    package func remove() throws(StorageError) {
        try storage.remove(path)
        try storage.syncDirectory(parentPath(of: path))
    }
}
