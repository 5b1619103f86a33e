internal import Synchronization

/// `GET /v2/admin/backup`: a snapshot file of this member's state as it is now, streamed.
///
///     HTTP/1.1 200 OK
///     Content-Type: application/octet-stream
///     X-Etcd-Cluster-Id: 7e27652122e8b2ae
///     X-Etcd-Index: 4
///     X-Raft-Index: 5
///     X-Raft-Term: 2
///     X-Kvd-Content-Hash: 09c3e5f0a1b2c3d4
///     X-Kvd-No-Leader: true                  (only if the member has no leader)
///     Content-Disposition: attachment; filename="0000000000000002-0000000000000005.ksnap"
///     Transfer-Encoding: chunked
///
/// The file contains its own checksum. If the backup fails, the last chunk is missing. An etcd
/// answers 404. With auth on, only the role root may ask for a backup, because it contains all keys
/// and the hashes of all passwords.
package struct Backup: Sendable {
    package let stream: any BackupStream
    /// Must be called once, when the stream is not used any more.
    package let release: @Sendable () -> Void

    /// The header lines that only a backup has, each with its end.
    package var headerLines: String {
        let facts = stream.facts
        let name = "\(Self.fullHex(facts.term))-\(Self.fullHex(facts.index)).ksnap"
        return "X-Kvd-Content-Hash: \(Self.fullHex(facts.contentHash))\r\n"
            + "Content-Disposition: attachment; filename=\"\(name)\"\r\n"
            + (facts.hasLeader ? "" : "X-Kvd-No-Leader: true\r\n")
    }

    private static func fullHex(_ number: UInt64) -> String {
        let digits = String(number, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }
}

/// Allows one backup at a time, because each may keep much of an old state in memory.
final class Backups: Sendable {
    private let isRunning = Atomic(false)

    func begin(by provider: (any BackupProvider)?) -> MonitoringReply {
        guard let provider else { return failure("This member has no backups.", .notImplemented) }
        guard !isRunning.exchange(true, ordering: .acquiringAndReleasing) else {
            return failure(
                "A backup of this member is already running; try again when it is done.",
                .unavailable)
        }
        guard let stream = provider.makeBackup() else {
            end()
            return failure(
                "This member has no state to back up yet; try again later.", .unavailable)
        }
        return .backup(Backup(stream: stream) { [self] in end() })
    }

    private func end() { isRunning.store(false, ordering: .releasing) }

    private func failure(_ text: String, _ status: Document.Status) -> MonitoringReply {
        .document(Document(status, .jsonWithClusterID, message: text))
    }
}
