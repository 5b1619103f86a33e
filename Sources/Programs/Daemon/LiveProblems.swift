import Cluster
import Logging
import Monitoring
import MemberEngine
import Metrics
import NIOCore
import NameLookup
import Platform
import RaftModel
import Storage
import StorageIO
import PeerTransport

/// Finds problems of disk, snapshots and peers for `/v2/status`. Called about once a second.
struct LiveProblems {
    /// The syncs of the log up to a time.
    private struct Mark {
        let at: Int64
        let syncs: DurationHistogram
    }

    private let dataDirectory: String
    /// The log may be on another disk.
    private let walPath: String
    private let heartbeat: Duration
    /// One for every ten seconds of the last minute.
    private var marks: [Mark] = []
    private static let markNanoseconds: Int64 = 10_000_000_000
    private static let marksMax = 6
    /// The syncs of about the last minute.
    private(set) var recentSyncs: DurationHistogram?
    /// The members for which DNS gives no address.
    private var unresolved: Set<MemberID> = []

    /// Whether the member was started with `--force-new-cluster`.
    private let hasForceFlag: Bool

    init(dataDirectory: String, walPath: String, heartbeat: Duration, hasForceFlag: Bool) {
        self.hasForceFlag = hasForceFlag
        (self.dataDirectory, self.walPath, self.heartbeat) = (dataDirectory, walPath, heartbeat)
    }

    // MARK: - Disk

    mutating func disk(
        _ log: LogWriterMetrics, _ snapshots: SnapshotStatistics,
        _ scrub: IntegrityChecker.Statistics?
    ) -> [Problem] {
        var found: [Problem] = []
        if let problem = slowSyncs(log.syncDurations) { found.append(problem) }
        if let problem = littleSpace() { found.append(problem) }
        if let failure = snapshots.lastFailure { found.append(Self.problem(of: failure)) }
        if let scrub, scrub.lastRoundDamageCount > 0 {
            found.append(
                Problem(
                    "damage",
                    "the last scrub found \(scrub.lastRoundDamageCount) damaged files",
                    help: """
                        kvd-dump verify \(dataDirectory) lists them; a snapshot is replaced \
                        automatically, a log by a restart with --rejoin. The disk may be failing
                        """))
        }
        return found
    }

    private static func problem(of failure: SnapshotStatistics.Failure) -> Problem {
        switch failure {
        case .write:
            Problem(
                "snapshot", "the last snapshot could not be saved: the log grows",
                help: "see this member's log for the cause; usually the disk is full or read-only")
        case .readBack:
            Problem(
                "snapshot",
                "the last snapshot did not read back as written, and was discarded: the log grows",
                help: "see this member's log for details; check the memory and the disk of its "
                    + "machine, and report a bug if they are fine")
        }
    }

    /// Looks at the syncs of the last minute.
    private mutating func slowSyncs(_ syncs: DurationHistogram) -> Problem? {
        let now = MachineClock.monotonicNanoseconds
        if marks.last.map({ now - $0.at >= Self.markNanoseconds }) ?? true {
            marks.append(Mark(at: now, syncs: syncs))
            if marks.count > Self.marksMax { marks.removeFirst() }
        }
        guard let first = marks.first else { return nil }
        let recent = syncs.since(first.syncs)
        recentSyncs = recent
        let limit = heartbeat / .seconds(1) / 2
        // A few syncs are not enough for a percentile.
        guard recent.count >= 20, let slow = recent.lowerBoundSeconds(ofQuantile: 0.99),
            slow >= limit
        else { return nil }
        return Problem(
            "slow-disk",
            "disk sync p99 of the last minute is \(Int(slow * 1000)) ms or more: above half the "
                + "heartbeat interval (\(Int(limit * 2000)) ms)",
            help: "move --data-dir or --wal-dir to a faster disk, check what else writes to this "
                + "one, or raise --heartbeat-interval and --election-timeout on all members")
    }

    private func littleSpace() -> Problem? {
        for (path, name) in [(dataDirectory, "data dir"), (walPath, "log")] {
            guard let space = DiskUsage.space(at: path) else { continue }
            // On a small volume, a fifth of free space is enough.
            let limit = min(
                max(space.total / 50, 4 * UInt64(StorageDefaults.segmentBytes)), space.total / 5)
            guard space.free < limit else { continue }
            return Problem(
                "little-space",
                "\(space.free >> 20) MB of \(space.total >> 20) MB are free on the disk of the "
                    + name,
                help: "free some space: this member refuses writes when the disk is full")
        }
        return nil
    }

    // MARK: - Peers

    mutating func peers(
        _ others: [(id: MemberID, name: String, hosts: [String], statistics: PeerStatistics)],
        _ conflicts: [HistoryConflict]
    ) -> [Problem] {
        var found: [Problem] = []
        if hasForceFlag, !others.isEmpty {
            found.append(
                Problem(
                    "force-new-cluster", "this member runs with --force-new-cluster but has peers",
                    help: "remove the flag and restart it: until then a new cluster cannot be "
                        + "forced from it, and an older kvd would drop the others"))
        }
        for (id, name, hosts, statistics) in others {
            if let conflict = conflicts.first(where: { $0.peer == id }) {
                let text = conflict.text(of: "this member", peer: name)
                found.append(Problem("history \(id)", text, help: conflict.help))
            } else if statistics.isMissing(for: .seconds(1)) {
                found.append(
                    Problem(
                        "unreachable \(id)", "there is no connection to member \(name)",
                        help: "check that it is running and its peer URLs are reachable from here"))
            }
            if let problem = lookupProblem(of: hosts, id, name) { found.append(problem) }
            let difference = statistics.health.clockDifference ?? .zero
            let seconds = abs(difference / .seconds(1))
            if seconds > 1 {
                found.append(
                    Problem(
                        "clock \(id)",
                        "the clock of member \(name) differs from this one's by "
                            + "\(Int(seconds.rounded())) s",
                        help: "run NTP on both. Keys keep their TTLs meanwhile"))
            }
        }
        return found
    }

    /// Also logs its beginning, as no dial fails while the last address serves.
    private mutating func lookupProblem(of hosts: [String], _ id: MemberID, _ name: String)
        -> Problem?
    {
        guard let trouble = hosts.compactMap(NameLookup.hosts.trouble).first else {
            unresolved.remove(id)
            return nil
        }
        let last = try? NameLookup.hosts.lastOutcome(of: trouble.name)?.get().first?.ipAddress
        let use = last.map { ". Its last address, \($0), is used" } ?? ""
        let text = "DNS gives no address for member \(name): \(trouble)\(use)"
        if unresolved.insert(id).inserted { Logger(label: "rafthttp").warning("\(text)") }
        return Problem("dns \(id)", text, help: trouble.advice)
    }
}
