import ProtoWire
import RaftModel
import Storage
package import StorageIO

/// The facts about an etcd 3's database that a start needs. kvd neither serves nor changes it.
package struct EtcdDatabase: Equatable, Sendable {
    /// The key that was written last and is not deleted, or nil if there are no keys.
    package private(set) var newestKey: [UInt8]?
    package private(set) var isAuthEnabled = false
    /// False after a first start that failed before the cluster was formed.
    package private(set) var hasMembers = false
    /// The last log entry that the database contains.
    private var consistentIndex: UInt64 = 0

    /// Beyond this number of deleted keys, one of them may pass for a live one.
    private static let deletedKeysMax = 100_000

    /// Returns the path of the database in a data dir. Only an etcd 3 makes one.
    package static func path(in dataDirectory: String) -> String {
        "\(dataDirectory)/member/snap/db"
    }

    /// Reads the database, and the end of the log, which it lacks after a crash.
    ///
    /// - Parameter walPath: nil to read only the database.
    package init(_ path: String, walPath: String?, storage: some FileStorage)
        throws(EtcdDatabaseError)
    {
        let (file, sizeBytes) = try EtcdDatabaseError.disk { () throws(StorageError) in
            let file = try storage.open(path, for: .reading)
            return (file, try file.sizeBytes())
        }
        if sizeBytes > 0 { try read(try BoltFile(file)) }
        if newestKey == nil, let walPath { newestKey = newestKey(inLog: walPath, storage) }
    }

    private mutating func read(_ database: BoltFile<some StorageFile>) throws(EtcdDatabaseError) {
        try database.forEachFromLast(in: "auth") { key, value in
            if key.elementsEqual("authEnabled".utf8) { isAuthEnabled = value.first == 1 }
            return true
        }
        try database.forEachFromLast(in: "meta") { key, value in
            guard key.elementsEqual("consistent_index".utf8) else { return true }
            consistentIndex = value.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
            return false
        }
        try database.forEachFromLast(in: "members") { _, _ in
            hasMembers = true
            return false
        }
        newestKey = try Self.newestKey(in: database)
    }

    /// The bucket has a record for each change, by revision. A deletion's revision ends in `t`.
    private static func newestKey(
        in database: BoltFile<some StorageFile>
    ) throws(EtcdDatabaseError) -> [UInt8]? {
        var deleted: Set<[UInt8]> = []
        var newest: [UInt8]?
        try database.forEachFromLast(in: "key") { revision, record in
            guard let key = record.withUnsafeBytes({ field([1], of: $0) }) else { return true }
            if revision.count == 18, revision.last == UInt8(ascii: "t") {
                if deleted.count < deletedKeysMax { deleted.insert(key) }
            } else if !deleted.contains(key) {
                newest = key
            }
            return newest == nil
        }
        return newest
    }

    /// etcd commits its database every 100 ms, so the last segment is enough. The start reports a
    /// log that cannot be read.
    private func newestKey(inLog walPath: String, _ storage: some FileStorage) -> [UInt8]? {
        var newest: [UInt8]?
        _ = try? LogScan.run(walPath, storage: storage, from: .max) { record in
            if record.type == .entry, let entry = try? Entry.decode(record.data),
                entry.kind == .normal, entry.index > consistentIndex
            {
                newest = entry.data.withUnsafeBytes(Self.keyWritten) ?? newest
            }
            // Markers begin where kvd continued the log.
            return record.marker == nil
        }
        return newest
    }

    /// Reads etcd's `InternalRaftRequest`: 100 is the header, which a v2 request lacks, 4 a put,
    /// and 6 a transaction with its operations.
    private static func keyWritten(by request: UnsafeRawBufferPointer) -> [UInt8]? {
        guard field([100], of: request) != nil else { return nil }
        return field([4, 1], of: request) ?? field([6, 2, 2, 1], of: request)
    }

    /// Returns the bytes of the first field at a path of field numbers in nested messages.
    private static func field(
        _ path: ArraySlice<Int>, of message: UnsafeRawBufferPointer
    ) -> [UInt8]? {
        guard let number = path.first else { return Array(message) }
        var reader = WireReader(message)
        while let next = try? reader.nextField() {
            guard next.number == number else {
                guard (try? reader.skip(next)) != nil else { return nil }
                continue
            }
            guard let inner = try? reader.bytes(of: next) else { return nil }
            if let found = field(path.dropFirst(), of: inner) { return found }
        }
        return nil
    }
}

/// Why the database of an etcd 3 cannot be read.
package enum EtcdDatabaseError: Error, CustomStringConvertible {
    case storage(StorageError)
    case noMetaPage(file: String)
    case malformedPage(file: String)

    package var description: String {
        switch self {
        case .storage(let error): "\(error)"
        case .noMetaPage(let file): "\(file) has no intact meta page"
        case .malformedPage(let file): "\(file) has a malformed page"
        }
    }

    static func disk<Result: ~Copyable>(
        _ body: () throws(StorageError) -> Result
    ) throws(EtcdDatabaseError) -> Result {
        do throws(StorageError) { return try body() } catch { throw .storage(error) }
    }
}
