internal import NIOCore
internal import NIOPosix

/// Sends snapshots from one kvd to another, as a file behind the Raft message. Both sides keep only
/// a few pieces of it in memory.
///
///     GET /raft/snapshot/kvd?IDENTITY          200: how many bytes of that file the receiver has
///                                              503: not known yet
///
///     POST /raft/snapshot/kvd                  the headers of POST /raft, a Content-Length,
///     +-----------+-----------------+-- ... --+    X-Kvd-Snapshot: IDENTITY
///     | size N    | Message         | file    |    X-Kvd-Offset: where the sent part begins
///     | u64, BE   | N bytes         |         |    the message's snapshot has no data
///     +-----------+-----------------+-- ... --+
///     204: verified, durable and delivered to Raft    503: busy, try again later
///     any other status: refused, with the reason in the body
///
/// A transfer has a connection of its own, so that it does not delay messages. The sender reads the
/// next piece when the kernel has taken the last one, and keeps to a rate. The receiver stops
/// reading from the socket while its disk is behind. A transfer without progress ends.
///
/// A receiver keeps the first part of an interrupted transfer, and the next transfer of the same
/// file continues there. The identity is made of the file's checksums, so parts of different
/// snapshots are never joined. The whole file is verified at the end.
///
/// To and from an etcd 3 the same body goes to `/raft/snapshot`, and may come in chunks. Its
/// message has the v2 store, and its file is etcd's database. It is never continued.
package enum SnapshotTransfer {
    static let path = "/raft/snapshot/kvd"
    static let etcdPath = "/raft/snapshot"
    static let identityHeader = "X-Kvd-Snapshot"
    static let offsetHeader = "X-Kvd-Offset"
    static let pieceBytes = 256 << 10
    /// How many received bytes can wait for the disk.
    static let waitingBytesMax = 2 << 20
    /// A message without data is small, however many members the cluster has.
    static let messageBytesMax = 1 << 20
    /// Transfers to this member at a time, one from each sender.
    static let receptionsMax = 2
    package static let threadCount = 4
    /// Runs calls that block on the disk. Verifying a large snapshot takes seconds, which would
    /// hold up other users of NIO's shared pool.
    static let threads = {
        let pool = NIOThreadPool(numberOfThreads: threadCount)
        pool.start()
        return pool
    }()

    /// Otherwise the first transfer starts them.
    package static func startThreads() { _ = threads }
}

/// The part of a snapshot's file that a request carries, from `offset` to the end.
package struct SnapshotPart: Equatable, Sendable {
    /// Names the file's exact content. Empty if the sender gives none: such a transfer cannot be
    /// continued.
    package var identity: String
    package var offset: Int
    /// Size of the whole file; 0 for the database of an etcd 3.
    package var sizeBytes: Int
}

/// A snapshot's file, which does not change. Called on a thread that may block, one call at a time.
package protocol SnapshotSource: AnyObject, Sendable {
    var sizeBytes: Int { get }
    /// Names the file's exact content. Valid in a URL's query.
    var identity: String { get }
    /// Fills `memory` from `offset` on, and returns the number of bytes read.
    func read(into memory: UnsafeMutableRawBufferPointer, at offset: Int) throws -> Int
}

/// Stores a received snapshot. Called on threads that may block, one call at a time, in order. The
/// last call is a `finish` that does not throw, `suspend` or `abandon`.
package protocol SnapshotSink: AnyObject, Sendable {
    func append(_ bytes: UnsafeRawBufferPointer) throws
    /// Verifies the file, makes it durable, and loads its state.
    func finish() throws
    /// The connection was lost. Another one may send the rest.
    func suspend()
    func abandon()
}

package enum SnapshotSinkVerdict {
    case accept(any SnapshotSink)
    case refuse(reason: String)
}
