package import Addresses
package import Storage
package import StorageIO
import TextFormats

/// The proxy's directory: stores the cluster's peer URLs in etcd's format.
///
///     DATADIR/proxy/        0700
///       LOCK                flock'ed; contains the owner's process id
///       cluster             0600  {"PeerURLs":["http://…",…]}
///       cluster.bak         the next version, until it is renamed
///
/// Source: `reference/disk-format.md` §1. etcd has no LOCK.
package struct ProxyDirectory<IO: FileStorage>: Sendable {
    private let storage: IO
    /// `DATADIR/proxy`
    package let path: String
    private let lock: IO.File

    package var clusterPath: String { "\(path)/cluster" }
    private var nextPath: String { "\(path)/cluster.bak" }

    /// Creates and locks the directory. Refuses a member's data dir.
    package static func open(
        _ dataDirectory: String, storage: IO
    ) throws(DataDirectoryError) -> ProxyDirectory {
        let kind = try DataDirectoryKind.inspect(dataDirectory, storage: storage)
        if let code = kind.objection(toProxy: true) {
            throw DataDirectoryError(code, path: dataDirectory)
        }
        let path = "\(dataDirectory)/proxy"
        do throws(StorageError) {
            try storage.createDirectories(path)
            let lock = try storage.lock("\(path)/LOCK")
            try storage.syncDirectory(path)
            return ProxyDirectory(storage: storage, path: path, lock: lock)
        } catch {
            guard error.isLocked else {
                throw DataDirectoryError(.storage(error), path: dataDirectory)
            }
            throw DataDirectoryError(.inUse(processID: error.lockHolder), path: dataDirectory)
        }
    }

    /// Returns the saved peer URLs, or nil if there is no file.
    package func peers() throws(ProxyDirectoryError) -> [EndpointURL]? {
        do throws(StorageError) {
            guard try storage.kind(of: clusterPath) != nil else { return nil }
        } catch { throw ProxyDirectoryError(path: clusterPath, problem: "\(error)") }
        let bytes: [UInt8]
        do throws(StorageError) {
            bytes = try storage.open(clusterPath, for: .reading).readAll()
        } catch { throw ProxyDirectoryError(path: clusterPath, problem: "\(error)") }
        do {
            return try EndpointURL.list(JSONValue(parsing: bytes).strings("PeerURLs"))
        } catch { throw ProxyDirectoryError(path: clusterPath, problem: "\(error)") }
    }

    /// Replaces the file atomically and durably.
    package func save(_ peers: [EndpointURL]) throws(StorageError) {
        var json = JSONText()
        json.raw("{\"PeerURLs\":")
        json.strings(peers.map(\.description))
        json.raw("}")
        let file = try storage.open(nextPath, for: .replacing)
        try file.write(json.bytes, at: 0)
        try file.sync()
        try storage.rename(nextPath, to: clusterPath)
        try storage.syncDirectory(path)
    }
}

/// The file with the peer URLs exists but cannot be used.
package struct ProxyDirectoryError: Error, Equatable, CustomStringConvertible {
    package let path: String
    package let problem: String

    package var description: String {
        "\(path) has no usable peer URLs: \(problem). Remove it, and name the members' "
            + "peer URLs with --initial-cluster"
    }
}
