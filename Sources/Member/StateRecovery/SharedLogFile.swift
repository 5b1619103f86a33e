package import Cluster
package import StateMachine
package import StorageIO

/// The file `member/etcd3-peers`: one line with `SharedLog.release`. It is written before a member
/// first follows an etcd 3, because no snapshot says yet that the log is shared.
package struct SharedLogFile<IO: FileStorage>: Sendable {
    private let path: String
    private let storage: IO

    package init(in memberPath: String, storage: IO) {
        (path, self.storage) = ("\(memberPath)/etcd3-peers", storage)
    }

    /// Returns nil if there is no file.
    package func read() throws(RecoveryError) -> EtcdRelease? {
        let bytes = try RecoveryError.disk { () throws(StorageError) -> [UInt8]? in
            guard try storage.kind(of: path) != nil else { return nil }
            let file = try storage.open(path, for: .reading)
            return try file.read(count: min(64, file.sizeBytes()), at: 0)
        }
        guard let bytes else { return nil }
        let line = String(decoding: bytes, as: UTF8.self).filter { !$0.isWhitespace }
        if let release = EtcdRelease(text: line) { return release }
        throw RecoveryError(
            "etcdserver",
            "\(path) is damaged. Write the etcd version of the cluster into it, such as 3.5.30")
    }

    /// Replaces the file, durably. A crash leaves either the old or the new one.
    package func save(_ release: EtcdRelease) throws(StorageError) {
        try storage.replaceText(at: path, with: "\(release.text)\n")
    }

    /// The file must not outlast its cluster, or the next one in this dir would share its log.
    package func remove() throws(StorageError) {
        guard try storage.kind(of: path) != nil else { return }
        try storage.remove(path)
        try storage.syncDirectory(parentPath(of: path))
    }

    /// A snapshot's release goes first, because the entries after it were applied by its rules.
    ///
    /// - Parameter given: takes the place of this file's.
    package func recall(into state: MemberState, given: EtcdRelease? = nil) throws(RecoveryError) {
        guard state.logMode.release == nil, state.logMode != .own || EtcdImport.isOpen(for: state)
        else { return }
        if let release = given == nil ? try read() : given { state.shareLog(with: release) }
    }
}
