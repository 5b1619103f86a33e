import Metrics
public import StorageIO

// Deprecated names of the public API.

@available(*, deprecated, renamed: "KnownKvdPeers")
public typealias KvdNote = KnownKvdPeers

@available(*, deprecated, renamed: "KnownKvdPeersLookup")
public typealias KvdNoteSight = KnownKvdPeersLookup

extension DataDirectory {
    @available(*, deprecated, renamed: "knownKvdPeersPath")
    public var kvdNotePath: String { knownKvdPeersPath }

    @available(*, deprecated, renamed: "knownKvdPeers")
    public func kvdNote() throws(StorageError) -> KnownKvdPeersLookup { try knownKvdPeers() }

    @available(*, deprecated, renamed: "save")
    public func leave(_ peers: KnownKvdPeers) throws(StorageError) { try save(peers) }
}

extension LogWriterMetrics {
    @available(*, deprecated, message: "Use syncDurations.counts.")
    public var syncsByDuration: [UInt64] { syncDurations.counts }
}
