import Cluster
import Logging
package import Platform
package import RaftModel
import StateMachine

/// Keeps the members of a cluster within their memory limits.
///
/// A member first shortens its history for watches, and then refuses writes: see `MemoryLevel`. It
/// must apply what others commit, so all members refuse while one of them is full. Between kvds,
/// heartbeats carry that as a `memoryReport`: a response has the follower's level, and a heartbeat
/// the highest level of all but the receiver. Below `.full` there is none. A report expires, so a
/// member that is down holds up no writes. Times are monotonic nanoseconds.
///
/// Deleting a v3 key takes memory until a compaction. A store of many small keys therefore stops
/// growing earlier: see `MemberState.reservedBytes`.
///
/// No report can stop the writes that are committed already, nor those of an etcd. A member that
/// does not vote declines them at the level `.exhausted`. It falls behind, and stops no writes.
/// A voter does so only at the end of its memory, and only while it is behind: see `limitCatchUp`.
/// Any member can wait for a single entry that is too large: see `CostlyEntry`.
package struct MemoryHealth {
    /// nil if this member has no limit.
    package private(set) var use: MemoryUse?
    package private(set) var level = MemoryLevel.ample
    /// The part of the store's reserve that counts as used.
    package private(set) var reservedBytes = 0
    package private(set) var declinesEntries = false
    /// The leader's snapshots that did not fit, since the last one that did.
    package private(set) var oversizedSnapshotCount = 0
    /// The applied index when the last of those failed.
    private var stuckIndex: UInt64 = 0
    private var room: MemoryRoom
    /// Whether this member lacks committed entries for which it has no memory.
    private var isHeldBack = false
    /// Whether it has the next one, and cannot apply it.
    private var isStuck = false
    /// A stuck member goes on taking entries, so it stops growth until it frees its keys.
    private var awaitsReload = false
    private var reloadAt: Int64?
    /// Each costs the leader a transfer, so the wait before the next one doubles.
    private var reloadCount = 0
    /// The other members that are full.
    private var reports: [MemberID: (level: MemoryLevel, at: Int64)] = [:]
    /// The last measurement that called for `level`.
    private var confirmedAt: Int64 = 0

    private let member: MemberID
    private let log: Logger
    private let historyBytesMax: Int
    private let reportLifetime: Int64

    /// Buffers of requests come and go, so a level outlasts its last measurement by this time.
    private static let hold: Int64 = 1_000_000_000
    /// The store's reserve may take this share of the limit above the level `.full`.
    private static let sparePercent = 10
    /// A member that catches up leaves this much for messages and for saving a snapshot.
    private static let marginBytes = 16 << 20

    init(_ configuration: EngineConfiguration) {
        (member, log) = (configuration.member, configuration.serverLog)
        room = MemoryRoom(member: configuration.member)
        historyBytesMax = configuration.store.historyBytesMax
        reportLifetime = 2 * Timeouts(configuration).election
    }

    package var isFull: Bool { level >= .full }

    /// Whether the cluster must refuse growth for this member's sake.
    var stopsGrowth: Bool { awaitsReload || needsAlarm }

    /// Whether etcds must refuse it, too. A member without keys could not end that alarm.
    var needsAlarm: Bool { isFull && !declinesEntries }

    /// Whether the cluster's state is too large for this member, which therefore stays behind.
    package var isTooSmall: Bool { declinesEntries || oversizedSnapshotCount > 0 }

    /// The other members for whose sake this one refuses writes.
    package var fullMembers: [MemberID] { reports.keys.sorted() }

    /// Returns the demand of a client's command, which is nil without a limit. `admitted` must
    /// follow if it is proposed.
    ///
    /// - Parameters:
    ///   - isSaving: whether a snapshot is being saved.
    ///   - proposals: stay as they are. The caller would copy them for a plain parameter.
    mutating func judge(
        _ proposal: Proposal, in state: MemberState, isSaving: Bool, _ proposals: inout Proposals
    ) throws(Refusal) -> MemoryDemand? {
        if let refusal = refusalByLevel(of: proposal, in: state) { throw refusal }
        guard let use else { return nil }
        room.update(proposals)
        let demand = state.demand(of: proposal, isSaving: isSaving)
        let refusal = room.refusal(
            of: demand, use, reservedBytes: reservedBytes,
            voterCount: max(1, state.membership.members.count)
        ) { state.growth(by: proposal) }
        if let refusal { throw refusal }
        return demand
    }

    mutating func admitted(_ demand: MemoryDemand, id: UInt64) { room.admitted(demand, id: id) }

    private func refusalByLevel(of proposal: Proposal, in state: MemberState) -> Refusal? {
        guard isFull || !reports.isEmpty, let worst = worst(except: .none) else { return nil }
        switch state.growth(by: proposal) {
        case .none: return nil
        case .replacement where worst.level < .exhausted: return nil
        case .replacement, .addition: return .memoryFull(worst.member)
        }
    }

    /// Returns the full member with the highest level, or nil. This member goes first among equals.
    private func worst(except other: MemberID) -> (member: MemberID, level: MemoryLevel)? {
        var worst = isFull ? (member: member, level: level) : nil
        for id in fullMembers where id != other {
            guard let level = reports[id]?.level, level > worst?.level ?? .scarce else { continue }
            worst = (id, level)
        }
        return worst
    }

    // MARK: This member

    /// Takes a measurement, or nil if there is no limit. Returns the bytes that the history may
    /// use.
    ///
    /// - Parameter reserve: `MemberState.reservedBytes`
    mutating func measured(_ measurement: MemoryUse?, reserve: Int, now: Int64) -> Int {
        self.use = measurement
        reservedBytes = use.map { max(0, reserve - $0.bytes(percent: Self.sparePercent)) } ?? 0
        var use = measurement
        use?.usedBytes += reservedBytes
        let new = use.map { MemoryLevel($0, after: level) } ?? .ample
        if new >= level || now - confirmedAt >= Self.hold {
            if new != level { writeChange(to: new) }
            (level, confirmedAt) = (new, now)
        }
        guard let use else { return historyBytesMax }
        // The history takes only half of the room, because it counts as used itself.
        let room = new >= .full ? 0 : use.bytes(percent: 70) - use.usedBytes
        return min(historyBytesMax, max(use.limitBytes / 128, room / 2))
    }

    /// Returns `Raft.catchUpBytesMax` after a measurement.
    ///
    /// - Parameters:
    ///   - isStuck: whether this follower has no memory for its next entry.
    ///   - setAsideBytes: what a snapshot and the largest messages need for a moment.
    mutating func limitCatchUp(hasDeclined: Bool, isStuck: Bool, setAsideBytes: Int) -> Int {
        let wasHeldBack = exchange(&isHeldBack, with: false)
        self.isStuck = isStuck
        guard let use else { return .max }
        let margin = max(use.bytes(percent: 5), min(use.bytes(percent: 10), Self.marginBytes))
        let room = use.limitBytes - margin - setAsideBytes - use.residentBytes
        // The buffers of declined messages come and go, which must not end the state.
        isHeldBack = isStuck || (hasDeclined && room <= (wasHeldBack ? margin / 2 : 0))
        return isHeldBack || room <= 0 ? 0 : room / MemoryCeiling.growthMax + 1
    }

    /// Returns whether to exchange the keys for a snapshot now. The missed entries can need more
    /// memory than their result, which may have been deleted since.
    mutating func beginsReload(now: Int64) -> Bool {
        guard isHeldBack else {
            reloadAt = nil
            return false
        }
        // A stuck member gets a snapshot after its entry, so no transfer is in vain.
        let delay = reportLifetime << (isStuck ? 0 : min(reloadCount, 7))
        let due = min(reloadAt ?? .max, now + delay)
        reloadAt = now < due ? due : nil
        if now >= due { reloadCount += 1 }
        return now >= due
    }

    /// Decides on `declinesEntries` after `limitCatchUp`.
    ///
    /// - Parameters:
    ///   - declinesAll: whether this member takes no entry at all.
    ///   - canReload: whether the leader sends a snapshot on request.
    mutating func limitEntries(declinesAll: Bool, canReload: Bool) {
        awaitsReload = isStuck && canReload
        let declined = exchange(&declinesEntries, with: declinesAll || isHeldBack)
        guard declinesEntries != declined else { return }
        guard declinesEntries else { return log.notice("this member accepts entries again") }
        log.error(
            """
            the cluster's keys do not fit into the memory limit (\(use?.summary ?? "")): this \
            member accepts no more entries, and falls behind. If this persists, raise its limit to \
            that of the other members
            """)
    }

    mutating func snapshotLoaded() { oversizedSnapshotCount = 0 }

    mutating func snapshotDidNotFit(applied: UInt64) {
        (oversizedSnapshotCount, stuckIndex) = (oversizedSnapshotCount + 1, applied)
    }

    /// Another leader may have the entries in place of a snapshot that did not fit.
    mutating func caughtUp(at applied: UInt64) {
        if applied > stuckIndex { oversizedSnapshotCount = 0 }
    }

    private func writeChange(to new: MemoryLevel) {
        let reserve = reservedBytes > 0 ? ", \(reservedBytes >> 20) MB kept for deletions" : ""
        let figures = use.map { " (\($0.summary)\(reserve))" } ?? ""
        switch new {
        case .exhausted:
            log.error("memory is almost used up\(figures): only deletions and refreshes succeed")
        case .full:
            log.error(
                """
                the memory limit is reached\(figures): writes that would grow the store are \
                refused until keys are deleted (in v3: and compacted) or the limit is raised; \
                reads and watches continue
                """)
        case .ample where isFull, .scarce where isFull:
            log.notice("memory is available again\(figures): writes are accepted")
        case .scarce:
            log.warning(
                """
                memory is running low\(figures): the event history is truncated, and the store \
                stops growing at \(MemoryLevel.fullPercent) % of the limit
                """)
        case .ample: log.info("memory is no longer low\(figures)")
        }
    }

    // MARK: Other members

    /// Adds the levels to heartbeats and their responses.
    func stamp(_ messages: inout [Message], isKvd: (MemberID) -> Bool) {
        guard isFull || awaitsReload || !reports.isEmpty else { return }
        for i in messages.indices {
            let report: (member: MemberID, level: MemoryLevel)? =
                switch messages[i].kind {
                case .heartbeat: worst(except: messages[i].to)
                case .heartbeatResponse where stopsGrowth: (member, max(level, .full))
                default: nil
                }
            guard let report, isKvd(messages[i].to) else { continue }
            messages[i].memoryReport = (report.member, report.level.rawValue)
        }
    }

    /// Reads a heartbeat or a response to one. A new leader starts with the report of the old one.
    mutating func read(_ message: Message, now: Int64) {
        let (subject, told) = message.memoryReport
        guard told != 0 || !reports.isEmpty else { return }
        let before = fullMembers
        if message.kind == .heartbeat { reports = [:] } else { reports[subject] = nil }
        let level = MemoryLevel(rawValue: told) ?? .exhausted
        if level >= .full, subject != member, subject != .none { reports[subject] = (level, now) }
        writeReports(before: before)
    }

    /// Drops the reports that are too old.
    mutating func tick(now: Int64) {
        guard !reports.isEmpty else { return }
        let before = fullMembers
        reports = reports.filter { now - $0.value.at < reportLifetime }
        writeReports(before: before)
    }

    private func writeReports(before: [MemberID]) {
        if before.isEmpty, let full = fullMembers.first {
            log.warning(
                "member \(full) is at its memory limit: the store cannot grow"
            )
        } else if !before.isEmpty, reports.isEmpty {
            log.notice("no other member reports that it is at its memory limit any more")
        }
    }
}

extension MemoryUse {
    package var summary: String {
        "\(usedBytes >> 20) of \(limitBytes >> 20) MB in use, \(residentBytes >> 20) MB resident"
    }
}
