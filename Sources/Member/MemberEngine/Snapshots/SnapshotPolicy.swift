/// Decides when a snapshot is due.
///
/// etcd makes a snapshot every 10,000 entries, whatever the size of its store. Here, the log since
/// the last snapshot must also have grown to the size of that snapshot's state, before compression.
/// So all snapshots together write at most about as much as the log itself. And a start never
/// replays more log than the size of the snapshot it loads, or `logBytesMax`.
///
///     due:  log bytes ≥ the last snapshot's state
///           and (entries ≥ entriesMin or log bytes ≥ logBytesMax)
struct SnapshotPolicy: Equatable, Sendable {
    /// `--snapshot-count`.
    var entriesMin: UInt64 = 10_000
    /// `--snapshot-bytes`.
    var logBytesMax = 64 << 20

    /// Entries since the last snapshot, or since the one that this member started from.
    private(set) var entries: UInt64 = 0
    private(set) var logBytes = 0
    /// The uncompressed size of the last snapshot, or 0.
    private(set) var lastStateBytes = 0

    mutating func applied(entryBytes: Int) {
        entries += 1
        logBytes += entryBytes
    }

    var isDue: Bool {
        logBytes >= lastStateBytes && (entries >= entriesMin || logBytes >= logBytesMax)
    }

    /// A snapshot was begun, and later entries count for the next one. Returns the counts, for
    /// `failed` if the snapshot fails.
    mutating func begin() -> (entries: UInt64, logBytes: Int) {
        defer { (entries, logBytes) = (0, 0) }
        return (entries, logBytes)
    }

    mutating func failed(_ begun: (entries: UInt64, logBytes: Int)) {
        entries += begun.entries
        logBytes += begun.logBytes
    }

    /// The state was loaded from, or saved in, a snapshot of this uncompressed size.
    mutating func saved(stateBytes: Int) { lastStateBytes = stateBytes }

    /// The state was replaced by a leader's snapshot.
    mutating func restarted(stateBytes: Int) {
        (entries, logBytes, lastStateBytes) = (0, 0, stateBytes)
    }
}
