import Platform
package import StorageIO

/// Why the database or a snapshot of an etcd 3 cannot be read.
package enum EtcdDatabaseError: Error, CustomStringConvertible {
    case storage(StorageError)
    case damaged(file: String, String)
    /// A running etcd has changed the file during each attempt.
    case changing(file: String)
    case memoryShortage

    package var description: String {
        switch self {
        case .storage(let error): "\(error)"
        case .damaged(let file, let problem): "\(file) is damaged: \(problem)"
        case .changing(let file):
            "\(file) changes faster than it can be read. Stop etcd, or take a copy with "
                + "`etcdctl snapshot save`"
        case .memoryShortage: "\(MemoryShortage())"
        }
    }

    static func disk<Result: ~Copyable>(
        _ body: () throws(StorageError) -> Result
    ) throws(EtcdDatabaseError) -> Result {
        do throws(StorageError) { return try body() } catch { throw .storage(error) }
    }
}

extension BoltFile {
    private static var attemptsMax: Int { 5 }

    /// Passes the file to `body`, and again if a running etcd has committed meanwhile.
    static func readConsistently<Value>(
        _ file: File, within memory: MemoryCeiling = .unlimited,
        _ body: (BoltFile) throws(EtcdDatabaseError) -> Value
    ) throws(EtcdDatabaseError) -> Value {
        for _ in 0..<attemptsMax {
            let database = try BoltFile(file, within: memory)
            let result = Result { () throws(EtcdDatabaseError) in try body(database) }
            if case .failure(.memoryShortage) = result { throw .memoryShortage }
            if !database.hasChanged { return try result.get() }
        }
        throw .changing(file: file.path)
    }
}
