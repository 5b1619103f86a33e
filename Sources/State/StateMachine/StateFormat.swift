import V2Store
import V3Store

/// The content of a snapshot: a stream of parts. Each begins with a byte for its kind.
///
///     "kvdstate" 1
///     1 file        name value created modified expiration
///     2 directory   name created modified expiration           then its children, up to its close;
///     3 close                                                  `/` is open at the start
///     4 tree ends
///     5 event       action flags index timeBase key  node  previous          oldest first
///     6 statistics  count, numbers                             15 counters, then the history
///     7 end         store index, nodes, events                 nothing follows
///     8 dropped     unknown through, depths, and for each: floor, count, keys    after the events
///
/// The history has the form of `ClusterHistory.numbers`. It is missing if nothing is known about
/// it. A kvd up to 0.4.0 skips it as counters that it does not know.
///
/// `dropped` is the `DroppedEventIndex`: the keys of events that the history no longer has. A floor
/// and a key consist of three numbers: the index of the last event at or below it, and the
/// differences to the last events of the key itself and of its removal. A key begins with its hash
/// of eight bytes.
///
/// Once v3 is on, its parts stand between the magic and the tree:
///
///     9 v3 begins   compact revision
///     10 version    revision, sub, `KeyValue`          in order of revision, back to the
///     11 deletion   revision, sub, `KeyValue`          compaction; the revision is the difference
///     12 lease      id, TTL, remaining TTL             to the last one
///     13 alarm, 14 user, 15 role   etcd's message
///     17 shared log etcd's release and downgrade target as texts, least TTL and most learners or
///                   -1; only while the `SharedLog` is not empty. The release ends with a plus
///                   and the `EtcdAlarmEffect`, unless that is `raised`
///     16 v3 ends    revision, `skipsThrough`, whether auth is on, auth revision
///
/// Numbers are varints. Those that may be negative are zigzagged. Names, keys and values are their
/// size as a varint and their bytes. `modified` is the difference to `created`.
///
/// Bit 0 of an event's `flags` marks a refresh. Bits 1–2 tell where its node is, and bits 3–4 where
/// its previous node is:
///
///     0 there is none
///     1 here: flags, created, modified, expiration, and the value of a file
///     2 in the tree, as the file at the key
///     3 in an earlier event: how many indices earlier
///
/// So an event whose value is still in the tree takes little more than its key.
///
/// The container (`Storage.SnapshotFormat`) has the checksums, the compression, and the index and
/// term.
enum StateFormat {
    static let magic = Array("kvdstate\u{1}".utf8)
    /// The maximal size of a name, key or value.
    static let bytesMax = 1 << 30
    static let counterCount = 15

    enum Part: UInt8 {
        case file = 1
        case directory, close, treeEnds, event, statistics, end, dropped
        case v3Begins, version, deletion, lease, alarm, user, role, v3Ends, sharedLog
    }

    enum Source: UInt8 {
        case absent = 0
        case here, tree, event
    }

    static let refreshFlag: UInt8 = 1
    static let nodeShift: UInt8 = 1
    static let previousShift: UInt8 = 3
    /// The flags of a node that is written with its event.
    static let directoryFlag: UInt8 = 1
    static let hasValueFlag: UInt8 = 2
}

extension Tree {
    /// The size of the tree's parts in a snapshot, roughly.
    var encodedBytes: Int { contentBytes + 9 * nodeCount }
}

extension MemberState {
    /// The size of the keys in a snapshot before compression, roughly. Takes constant time.
    package var keyBytes: Int { v2Store.tree.encodedBytes + v3.view.keys.bytesCount }
}

extension StateImage {
    /// See `MemberState.keyBytes`.
    package var keyBytes: Int { store.tree.encodedBytes + v3.keys.bytesCount }

    /// A generous estimate of the size of the encoded state.
    package var encodedBytesEstimate: Int { keyBytes + store.history.bytesCount }
}
