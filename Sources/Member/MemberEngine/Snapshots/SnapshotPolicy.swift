import Cluster
import StateMachine

/// Decides when a snapshot is due, and how far the log may grow until it is saved.
///
/// etcd makes a snapshot every 10,000 entries, whatever the size of its store. Here, the log since
/// the last snapshot must also have grown to the size of the state, before compression. So all
/// snapshots together write at most about as much as the log itself. A state that only grows would
/// stay ahead of its log, so twice the last snapshot's size is enough.
///
///     due:    log bytes ≥ min(the state, 2 × the last snapshot)
///             and (entries ≥ entriesMin or log bytes ≥ logBytesMax)
///     limit:  log after the last saved snapshot ≤ the state + slackBytes
///
///     last snapshot            next one begins                       limit
///     │◀──────── due ────────▶│◀─────────────── room ───────────────▶│
///                             │◀─── logBytes ───▶│    debt = logBytes / room
///
/// A small volume comes first. A snapshot is due when the log has taken half of the space that the
/// snapshot leaves to it, and its room is half of the rest. The other half is for the segments
/// that are allocated ahead, and for entries that are on their way.
struct SnapshotPolicy: Equatable, Sendable {
    /// The counts at the beginning of a snapshot.
    struct Begun: Equatable, Sendable {
        var entries: UInt64
        var logBytes: Int
        var keyBytes: Int
    }

    /// The bytes that an entry takes in the log beside its data, with its share of a batch's.
    static let entryOverheadBytes = 64
    /// Writes get this much room beside a snapshot even on a full volume.
    private static let roomBytesMin = 1 << 20
    private static let shrinkageBytesMin = 4 << 20

    /// `--snapshot-count`.
    var entriesMin = Defaults.snapshotEntryCount
    /// `--snapshot-bytes`.
    var logBytesMax = Defaults.snapshotLogBytes
    var slackBytes = 256 << 20
    /// The current `MemberState.keyBytes`.
    var keyBytes = 0 {
        didSet { if leastKeyBytes == nil { leastKeyBytes = keyBytes } }
    }
    /// The least `keyBytes` of this start and of the snapshots since.
    private var leastKeyBytes: Int?

    /// Entries since the last snapshot, or since the one that this member started from.
    private(set) var entries: UInt64 = 0
    private(set) var logBytes = 0
    /// The uncompressed size of the last snapshot, or 0.
    private(set) var lastStateBytes = 0
    private(set) var lastKeyBytes = 0
    /// The value of `logBytes` that leaves just the space for the next snapshot; nil if unknown.
    private var logBytesFitting: Int?
    /// With less log than this, a snapshot frees too little for its cost.
    private var logBytesWorthFreeing = 0

    mutating func applied(entryBytes: Int) {
        entries += 1
        logBytes += entryBytes
    }

    mutating func applied(_ replayed: ReplayedLog) {
        entries += replayed.entryCount
        logBytes += replayed.dataBytes + Int(replayed.entryCount) * Self.entryOverheadBytes
    }

    /// The size that a snapshot would have now, if the history for watches is as large as in the
    /// last one.
    private var stateBytes: Int { max(0, lastStateBytes + keyBytes - lastKeyBytes) }

    var isDue: Bool {
        let isLogLong = entries >= entriesMin || logBytes >= logBytesMax
        return (isLogLong && logBytes >= min(stateBytes, 2 * lastStateBytes)) || isVolumeFilling
            || hasShrunk
    }

    /// An operator who starts a member to compact it wants the next start to need less memory. Each
    /// such snapshot lowers `leastKeyBytes`, so a run makes only a few of them.
    private var hasShrunk: Bool {
        leastKeyBytes.map { isMuchLess(keyBytes, than: $0) } ?? false
    }

    func isMuchLess(_ bytes: Int, than old: Int) -> Bool {
        old - bytes >= max(old / 4, Self.shrinkageBytesMin)
    }

    private var isVolumeFilling: Bool {
        logBytesFitting.map { logBytes >= max($0 / 2, logBytesWorthFreeing) } ?? false
    }

    /// Whether the next snapshot still fits, but will not for long.
    var isRunningOutOfSpace: Bool { isVolumeFilling && logBytes < logBytesFitting ?? 0 }

    /// See `Engine.spaceMeasured`.
    mutating func measured(roomBytes: Int?, snapshotBytes: Int) {
        logBytesFitting = roomBytes.map { logBytes + min($0, .max / 2) }
        logBytesWorthFreeing = max(snapshotBytes / 16, Self.roomBytesMin)
    }

    /// A snapshot was begun, and later entries count for the next one.
    mutating func begin() -> Begun {
        logBytesFitting = logBytesFitting.map { [logBytes] in $0 - logBytes }
        leastKeyBytes = leastKeyBytes.map { min($0, keyBytes) }
        defer { (entries, logBytes) = (0, 0) }
        return Begun(entries: entries, logBytes: logBytes, keyBytes: keyBytes)
    }

    /// Returns the share of its room that the log has used up since `begun`.
    ///
    /// A snapshot can begin late: after a failure, after a large deletion, or because of the flags.
    /// It still gets some room, so that writes do not stop for all of its time.
    func debt(since begun: Begun) -> Double {
        let room = max(stateBytes + slackBytes - begun.logBytes, slackBytes / 2, 1)
        let space = logBytesFitting.map { max($0 / 2, Self.roomBytesMin) } ?? .max
        return Double(logBytes) / Double(min(room, space))
    }

    mutating func failed(_ begun: Begun) {
        entries += begun.entries
        logBytes += begun.logBytes
        logBytesFitting = nil
    }

    /// The state was loaded from, or saved in, a snapshot of this uncompressed size.
    ///
    /// - Parameter keyBytes: the `MemberState.keyBytes` of the snapshot's state.
    mutating func saved(stateBytes: Int, keyBytes: Int = 0) {
        (lastStateBytes, lastKeyBytes, logBytesFitting) = (stateBytes, keyBytes, nil)
    }

    /// The state was replaced by a leader's snapshot.
    mutating func restarted(stateBytes: Int, keyBytes: Int) {
        (entries, logBytes, self.keyBytes) = (0, 0, keyBytes)
        leastKeyBytes = keyBytes
        saved(stateBytes: stateBytes, keyBytes: keyBytes)
    }
}
