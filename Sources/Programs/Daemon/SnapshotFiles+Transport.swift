import MemberDriver
import PeerTransport

/// Snapshot files, as the transport sends and receives them.
extension OpenSnapshot: SnapshotSource {}
extension OutgoingDatabase: SnapshotSource {}
extension IncomingDatabase: SnapshotSink {}
extension IncomingSnapshot: SnapshotSink {}
