package import StorageIO

/// The note that a member's cluster has taken the place of an etcd 3: the empty file
/// `member/ETCD3`. Such a cluster keeps out the callers that etcd 3 keeps out.
package struct Etcd3Origin<IO: FileStorage> {
    package let path: String
    private let storage: IO

    package init(_ dataDirectory: String, storage: IO) {
        (path, self.storage) = ("\(dataDirectory)/member/ETCD3", storage)
    }

    package var isNoted: Bool { (try? storage.kind(of: path)) == .file }

    /// The note is durable when this returns.
    package func note() throws(StorageError) {
        guard !isNoted else { return }
        try storage.open(path, for: .creatingIfMissing).sync()
        try storage.syncDirectory(parentPath(of: path))
    }
}
