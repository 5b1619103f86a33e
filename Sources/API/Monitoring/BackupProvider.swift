package import ClientPort

/// Makes the backups for `GET /v2/admin/backup`.
package protocol BackupProvider: AnyObject {
    /// Begins a backup of the current state, or returns nil if there is no state yet. Must be
    /// quick, because it is called on the engine's event loop. There is one backup at a time.
    func makeBackup() -> (any BackupStream)?
}

/// The bytes of a snapshot file, made while they are sent. It is released at its end, or earlier if
/// the client closes the connection.
package protocol BackupStream: BodyStream {
    var facts: BackupFacts { get }
}

/// The facts of a backup that are known before its first byte.
package struct BackupFacts: Equatable, Sendable {
    /// The last entry of the log that the state includes.
    package var term: UInt64
    package var index: UInt64
    package var storeIndex: UInt64
    package var contentHash: UInt64
    /// Without a leader, the state can be old.
    package var hasLeader = true

    package init(term: UInt64, index: UInt64, storeIndex: UInt64, contentHash: UInt64) {
        (self.term, self.index) = (term, index)
        (self.storeIndex, self.contentHash) = (storeIndex, contentHash)
    }
}
