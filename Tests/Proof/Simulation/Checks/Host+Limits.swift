import MemberDriver
import MemberEngine
import Models
import Raft
import RaftModel
import StateMachine

/// Checks that a member keeps within its `FlowLimits`.
extension Host {
    /// Returns an upper bound of the number of entries in `bytes`, and one that overshoots them.
    private static func entriesMax(in bytes: Int) -> UInt64 {
        UInt64(bytes / Entry().costBytes + 1)
    }

    /// Called before the member writes `entries`.
    func checkRoom(for entries: [Entry], _ process: MemberProcess) throws(Violation) {
        let engine = process.engine
        guard !engine.isLeader else { return try checkLeaderRoom(for: entries, process) }
        guard entries[0].term > lastTermLed, entries[0].index == written.lastIndex + 1 else {
            return
        }
        let unsynced = submitted.lazy.flatMap(\.entries).filter { [written] in
            $0.index > written.baseIndex && written.term(at: $0.index) == $0.term
        }
        let (before, limit) = (
            unsynced.reduce(0) { $0 + $1.costBytes }, simulator.conditions.flow.backlogBytes
        )
        if entries.reduce(before, { $0 + $1.costBytes }) >= limit {
            simulator.coverage.count(.followerBacklogged)
        }
        guard before >= limit else { return }
        throw Violation(
            "a slow disk fills no memory", "\(id) takes entries while \(before) bytes are unsynced")
    }

    private func checkLeaderRoom(for entries: [Entry], _ process: MemberProcess) throws(Violation) {
        guard let last = process.lastTurn, last.isBacklogged, last.term == process.engine.term,
            last.applied == process.engine.appliedIndex,
            let write = entries.first(where: {
                $0.kind == .normal && (try? Request.decode($0.data))?.method == .put
            })
        else { return }
        throw Violation(
            "a slow disk fills no memory", "\(id) appends entry \(write.index) to a full backlog")
    }

    /// Called in each turn.
    func checkLimits(_ process: MemberProcess) throws(Violation) {
        let (engine, flow) = (process.engine, simulator.conditions.flow)
        if engine.isLeader { try checkWindows(process) } else { process.sentBytes = [:] }
        if let last = process.lastTurn, engine.appliedIndex > last.applied {
            let count = engine.appliedIndex - last.applied
            guard count <= Self.entriesMax(in: 2 * flow.turnBytes) else {
                throw Violation("turns are short", "\(id) applies \(count) entries in one turn")
            }
            try checkWork(from: last.applied + (last.isWithinEntry ? 2 : 1), process)
            if engine.appliedIndex < min(engine.commitIndex, durable.lastIndex) {
                simulator.coverage.count(.turnLimited)
            }
        }
        let cached =
            engine.durablyAppliedIndex + 1
            - min(engine.firstLogIndex, engine.durablyAppliedIndex + 1)
        guard cached <= Self.entriesMax(in: flow.cachedBytes + simulator.conditions.trimLogBytes)
        else { throw Violation("memory caches by bytes", "\(id) keeps \(cached) applied entries") }
        let isBacklogged = engine.isLeader && engine.unappliedBytes >= flow.backlogBytes
        if isBacklogged { simulator.coverage.count(.leaderBacklogged) }
        process.lastTurn = (
            engine.appliedIndex, engine.term, isBacklogged, engine.state.isWithinEntry
        )
    }

    /// The member has begun and finished the entries from `first` on in this turn.
    private func checkWork(from first: UInt64, _ process: MemberProcess) throws(Violation) {
        guard !hasDiverged else { return }
        for index in stride(from: first, through: process.engine.appliedIndex, by: 1) {
            guard let count = simulator.checker.v3.workCounts[index],
                count > 2 * simulator.conditions.expiryStepCount + 1
            else { continue }
            throw Violation("turns are short", "\(id) does the work of \(count) keys in one turn")
        }
    }

    /// Called for each message that the member sends.
    func noteSizes(in message: Message, _ process: MemberProcess) {
        // No run fills a window of the usual size.
        guard message.kind == .append, simulator.conditions.flow.inFlightBytes < 1 << 20 else {
            return
        }
        for entry in message.entries { process.sentBytes[entry.index] = entry.costBytes }
    }

    private func checkWindows(_ process: MemberProcess) throws(Violation) {
        guard !process.sentBytes.isEmpty else { return }
        let flow = simulator.conditions.flow
        for follower in process.engine.raftStatus.progress where follower.mode == .replicate {
            let bytes = (follower.match + 1..<follower.next).reduce(0) {
                $0 + process.sentBytes[$1, default: 0]
            }
            if bytes >= flow.inFlightBytes { simulator.coverage.count(.windowFull) }
            // A message always takes one entry, however large that is.
            let lastMessageMax = max(flow.messageBytes, process.sentBytes[follower.next - 1] ?? 0)
            guard bytes > flow.inFlightBytes + lastMessageMax else { continue }
            throw Violation(
                "the window bounds what is in flight",
                "\(id) has sent \(follower.id) \(bytes) bytes that are not acknowledged")
        }
    }
}
