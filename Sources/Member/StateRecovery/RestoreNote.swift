package import StorageIO

/// The empty file `member/RESTORING`. Until a restore has written its snapshot, nothing else tells
/// its dir from that of a new member, which would found an empty cluster.
package struct RestoreNote<IO: FileStorage> {
    private let memberPath: String
    private let storage: IO

    package init(in memberPath: String, storage: IO) {
        (self.memberPath, self.storage) = (memberPath, storage)
    }

    private var path: String { "\(memberPath)/RESTORING" }

    package func leave() throws(StorageError) {
        try storage.open(path, for: .creatingIfMissing).sync()
        try storage.syncDirectory(memberPath)
    }

    package func remove() throws(StorageError) {
        try storage.remove(path)
        try storage.syncDirectory(memberPath)
    }

    package func checkIsAbsent() throws(RecoveryError) {
        let kind = try RecoveryError.disk { () throws(StorageError) in try storage.kind(of: path) }
        guard kind != nil else { return }
        throw RecoveryError(
            "etcdmain",
            "\(path) shows an interrupted restore. Remove \(memberPath), and restore again")
    }
}
