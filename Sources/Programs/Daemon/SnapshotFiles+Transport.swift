import MemberDriver
import PeerTransport

/// Snapshot files, as the transport sends and receives them.
extension OpenSnapshot: SnapshotSource {}
extension IncomingSnapshot: SnapshotSink {}
