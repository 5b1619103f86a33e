internal import MemberEngine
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
///     Content-Disposition: attachment; filename="0000000000000002-0000000000000005.ksnap"
///     Transfer-Encoding: chunked
///
/// The file contains its own checksum. If the backup fails, the last chunk is missing. An etcd
/// answers 404. With auth on, only the role root may ask for a backup, because it contains all keys
/// and the hashes of all passwords.
extension MemberPages {
    func backup() -> PageReply {
        guard let backupProvider else {
            return failure("This member makes no backups.", .notImplemented)
        }
        guard backupLock.take() else {
            return failure(
                "A backup of this member is being made already; try again when it is done.",
                .serviceUnavailable)
        }
        guard let stream = backupProvider.makeBackup() else {
            backupLock.release()
            return failure(
                "This member has no state yet to make a backup of; try again later.",
                .serviceUnavailable)
        }
        let facts = stream.facts
        var answer = Answer.keys(
            .ok, storeIndex: facts.storeIndex,
            at: AppliedAt(raftIndex: facts.index, raftTerm: facts.term))
        answer.contentType = .bytes
        answer.extraLines = Self.lines(facts)
        return .stream(
            BodyOpening(answer: answer, stream: stream) { [backupLock] in backupLock.release() })
    }

    private func failure(_ text: StaticString, _ status: Status) -> PageReply {
        body.append(message: text)
        return .page(.json(status), Array(body.bytes))
    }

    private static func lines(_ facts: BackupFacts) -> [UInt8] {
        var lines = ByteWriter(capacity: 160)
        lines.append("X-Kvd-Content-Hash: ")
        lines.append(fullHex: facts.contentHash)
        lines.append("\r\nContent-Disposition: attachment; filename=\"")
        lines.append(fullHex: facts.term)
        lines.append("-")
        lines.append(fullHex: facts.index)
        lines.append(".ksnap\"\r\n")
        return Array(lines.bytes)
    }
}

/// Is taken while a backup is being made and sent.
final class BackupLock: Sendable {
    private let isTaken = Atomic(false)

    /// Returns false if another backup has it.
    func take() -> Bool { !isTaken.exchange(true, ordering: .acquiringAndReleasing) }

    func release() { isTaken.store(false, ordering: .releasing) }
}

extension ByteWriter {
    /// All 16 digits.
    fileprivate mutating func append(fullHex number: UInt64) {
        let digits = String(number, radix: 16)
        append(text: String(repeating: "0", count: 16 - digits.count) + digits)
    }
}
