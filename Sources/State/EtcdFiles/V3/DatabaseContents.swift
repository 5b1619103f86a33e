package import Cluster
package import Platform
package import RaftModel
package import StorageIO
import V3Model
package import V3Store

/// The v3 state in etcd 3's database, or in a file of `etcdctl snapshot save`.
package struct DatabaseContents: Sendable {
    /// Gets the bytes of the records that were read so far, and an upper bound of them.
    package typealias Progress = (Int, Int) throws(MemoryShortage) -> Void

    package var keys = RevisionView()
    package var users = UserTable()
    /// The last log entry that the file contains.
    package private(set) var consistentIndex: UInt64 = 0
    /// Whether it can have alarms and leases of later entries, as up to etcd 3.4.
    package private(set) var mayBeAheadOfIndex = false
    /// Whether the file ends with a SHA-256, as a snapshot does. A copied database has none.
    package private(set) var hasChecksum = false
    package private(set) var fileBytes = 0
    package private(set) var downgradeTarget: SemanticVersion?
    /// The members without a vote in etcd's Raft.
    package private(set) var learners: [MemberID] = []

    private static let stepBytes = 256 << 10
    private static let stepLeaseCount = 8192

    /// Whether the file at `path` is meant to be a database, even if it is damaged.
    package static func recognizes(_ path: String, storage: some FileStorage) -> Bool {
        (try? check(path, storage: storage)) ?? false
    }

    /// As `recognizes`, but throws if the file cannot be read.
    package static func check(
        _ path: String, storage: some FileStorage
    ) throws(StorageError) -> Bool {
        guard try storage.kind(of: path) == .file else { return false }
        return try BoltFile.recognizes(storage.open(path, for: .reading))
    }

    /// Reads the file as a stream. A file without bytes is an empty database, as for etcd.
    ///
    /// - Parameter progress: is called every `stepBytes`.
    package init(
        _ path: String, storage: some FileStorage, within memory: MemoryCeiling = .unlimited,
        progress: Progress = { _, _ in }
    ) throws(EtcdDatabaseError) {
        let (file, sizeBytes) = try EtcdDatabaseError.disk { () throws(StorageError) in
            let file = try storage.open(path, for: .reading)
            return (file, try file.sizeBytes())
        }
        guard sizeBytes > 0 else { return }
        let hasChecksum = try Self.verifyChecksum(of: file, sizeBytes: sizeBytes)
        self = try BoltFile.readConsistently(file, within: memory) {
            database throws(EtcdDatabaseError) in
            try DatabaseContents(database) { read, total throws(MemoryShortage) in
                try memory.require()
                try progress(read, total)
            }
        }
        (self.hasChecksum, fileBytes) = (hasChecksum, sizeBytes)
    }

    private init(
        _ database: BoltFile<some StorageFile>, _ progress: Progress
    ) throws(EtcdDatabaseError) {
        let settings = try DatabaseSettings(database)
        consistentIndex = settings.consistentIndex
        mayBeAheadOfIndex = consistentIndex > 0 && !settings.hasTerm
        try database.forEach(in: DatabaseFormat.cluster) { key, value in
            guard key.elementsEqual(DatabaseFormat.downgrade) else { return true }
            downgradeTarget = MemberJSON.downgradeTarget(in: Array(value))
            return false
        }
        try database.forEach(in: DatabaseFormat.meta) { key, value in
            guard key.elementsEqual("confState".utf8) else { return true }
            learners = MemberJSON.learners(inConfState: Array(value))
            return false
        }
        let accounts: [User] = try database.messages(in: DatabaseFormat.users)
        let roles: [Role] = try database.messages(in: DatabaseFormat.roles)
        guard (accounts.map(\.name) + roles.map(\.name)).allSatisfy({ !$0.isEmpty }) else {
            throw database.damage("a user or role has no name")
        }
        users = UserTable(
            isEnabled: settings.isAuthEnabled, revision: settings.authRevision, users: accounts,
            roles: roles)
        var builder = RevisionBuilder(compactRevision: settings.compactRevision)
        let leases: [StoredLease] = try database.messages(in: DatabaseFormat.leases)
        let alarms: [AlarmMember] = try database.messages(in: DatabaseFormat.alarms, areKeys: true)
        for (number, lease) in leases.enumerated() {
            if number % Self.stepLeaseCount == 0 {
                do { try progress(0, database.usedBytes) } catch { throw .memoryShortage }
            }
            builder.add(Lease(id: lease.id, ttl: lease.ttl, remainingTTL: lease.remainingTTL))
        }
        for alarm in alarms { builder.add(alarm) }
        try Self.addRecords(of: database, to: &builder, progress)
        do { keys = try builder.finish(revision: builder.leastRevision) } catch {
            throw database.damage("\(error)")
        }
    }

    private static func addRecords(
        of database: BoltFile<some StorageFile>, to builder: inout RevisionBuilder,
        _ progress: Progress
    ) throws(EtcdDatabaseError) {
        var (last, readBytes, askedBytes) = (Int64(0), 0, 0)
        try database.forEach(in: DatabaseFormat.keys) { key, value throws(EtcdDatabaseError) in
            try database.requireMemory(value.count)
            guard let revision = StoredRevision.decode(key), let kv = try? KeyValue.decode(value)
            else { throw database.damage("the record after revision \(last) is unreadable") }
            last = revision.main
            readBytes += BoltFormat.elementBytes + key.count + value.count
            if readBytes - askedBytes >= stepBytes {
                do { try progress(readBytes, database.usedBytes) } catch { throw .memoryShortage }
                askedBytes = readBytes
            }
            // `etcdutl snapshot restore --bump-revision` leaves an empty record.
            guard !kv.keyBounds.isEmpty || value.isEmpty else {
                throw database.damage("the record of revision \(last) has no key")
            }
            do {
                try builder.add(
                    Record(
                        main: revision.main, sub: revision.sub, kv: kv,
                        isDeletion: revision.isDeletion))
            } catch {
                throw database.damage("\(error)")
            }
            return true
        }
    }

    /// Returns whether the file has a checksum.
    static func verifyChecksum(
        of file: some StorageFile, sizeBytes: Int
    ) throws(EtcdDatabaseError) -> Bool {
        let rest = sizeBytes % DatabaseFormat.sectorBytes
        guard rest != 0 else { return false }
        guard rest == SHA256.sizeBytes else {
            throw .damaged(
                file: file.path,
                "its \(sizeBytes) bytes are not whole pages: it is truncated, or copied as text"
            )
        }
        let isIntact = try EtcdDatabaseError.disk { () throws(StorageError) in
            let (end, pieceBytes) = (sizeBytes - rest, 1 << 20)
            var hash = SHA256()
            for offset in stride(from: 0, to: end, by: pieceBytes) {
                hash.add(try file.read(count: min(pieceBytes, end - offset), at: offset))
            }
            return try file.read(count: rest, at: end) == hash.digest
        }
        guard isIntact else {
            throw .damaged(file: file.path, "its content does not have the SHA-256 at its end")
        }
        return true
    }
}

extension BoltFile {
    fileprivate func messages<Message: WireMessage>(
        in bucket: String, areKeys: Bool = false
    ) throws(EtcdDatabaseError) -> [Message] {
        var messages: [Message] = []
        try forEach(in: bucket) { key, value throws(EtcdDatabaseError) in
            guard let message = try? Message.decode(areKeys ? key : value) else {
                throw damage("a record of the bucket `\(bucket)` is unreadable")
            }
            messages.append(message)
            return true
        }
        return messages
    }
}
