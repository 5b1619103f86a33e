import Cluster
import GRPCServer
import MemberEngine
import Models
import Platform
import RaftModel
import StateMachine
import V3Model
import V3Store

/// One client's stream of v3 watches, which the member's real hub serves.
///
/// The client takes the header of each response as its position, as etcd's gRPC proxy does. It
/// continues on another member when its own is lost, and at times starts again in the past.
final class V3Watchers: Workload {
    private final class Watch {
        enum State { case closed, creating, open, canceling }

        let range: KeyRange
        var state = State.closed
        var id: Int64 = 0
        /// The first revision that it has not seen.
        var next: Int64 = 2
        var wantsPrevious = false
        /// A revision that its member had at the last reading.
        var dueRevision: Int64 = 0
        /// It has followed its member's newest revision since then.
        var liveSince: Moment?

        init(_ range: KeyRange) { self.range = range }
    }

    private struct Moment {
        var appliedIndex: UInt64
        var snapshotsCount: Int
    }

    private struct Stream {
        let host: Host
        let incarnation: UInt32
        let call: SimulatedCall
        let divergenceCount: Int
        let historyNumber: UInt64?
        /// The moment of the oldest progress request without a response.
        var askedAt: Moment?
        var readingsSinceRepair = 0
    }

    /// A member keeps the history for its watchers over this many compactions in one turn.
    private static let compactionsMax = 4
    private static let interval = 100 * Simulation.millisecond

    private unowned let simulator: Simulator
    /// A slow client has a small window, so the hub has to put its watches behind.
    private let isSlow: Bool
    private let watches = [.all, .all, KeyRange(prefix: Array("/".utf8))].map(Watch.init)
    private var stream: Stream?
    private var lastID: Int64 = 0

    init(_ simulator: Simulator, isSlow: Bool) {
        (self.simulator, self.isSlow) = (simulator, isSlow)
    }

    private var checker: V3Checker { simulator.checker.v3 }

    var backlog: String? {
        let count = watches.count { !checker.changes(in: $0.range, from: $0.next).isEmpty }
        return count == 0 ? nil : "\(count) v3 watchers lack events"
    }

    func begin() { connect() }

    // MARK: Requests

    private func connect() {
        stream = nil
        for watch in watches { watch.state = .closed }
        simulator.onSomePort(milliseconds: 50) { [self] host, port in
            let metadata = CallMetadata(requiresLeader: simulator.clientRandom.coin())
            let call = port.call("Watch/Watch", WatchRequest.empty, as: metadata)
            if isSlow { call.windowBytes = simulator.clientRandom.pick([0, 300]) }
            call.isShortOfMemory = simulator.clientRandom.coin()
            stream = Stream(
                host: host, incarnation: host.incarnation, call: call,
                divergenceCount: host.divergenceCount,
                historyNumber: host.process?.engine.state.historyNumber)
            simulator.coverage.count(.v3WatchResumed)
            port.perform { sendRequests() }
            readSoon(on: host)
        }
    }

    private func sendRequests() {
        guard let call = stream?.call, let process = stream?.host.process else { return }
        for watch in watches {
            if watch.state == .closed {
                call.write(WatchRequest.create(creation(of: watch)))
            } else if watch.state == .open, isRestless(percent: 3) {
                watch.state = .canceling
                call.write(WatchRequest.cancel(WatchCancelRequest(watchID: watch.id)))
            }
        }
        guard !call.isReadingPaused else { return }
        if stream?.askedAt == nil { stream?.askedAt = moment(of: process) }
        call.write(WatchRequest.progress(EmptyMessage()))
    }

    private func creation(of watch: Watch) -> WatchCreateRequest {
        lastID += 1
        (watch.state, watch.id, watch.dueRevision, watch.liveSince) = (.creating, lastID, 0, nil)
        watch.wantsPrevious = simulator.clientRandom.coin()
        if isRestless(percent: 30) {
            watch.next = max(2, watch.next - simulator.clientRandom.pick([1, 5, 20, 400]))
        }
        return WatchCreateRequest(
            key: watch.range.key, rangeEnd: watch.range.end, startRevision: watch.next,
            progressNotify: true, prevKv: watch.wantsPrevious, watchID: watch.id)
    }

    private func isRestless(percent: Int) -> Bool {
        !simulator.faultsAreOver && simulator.clientRandom.chance(percent: percent)
    }

    private func moment(of process: MemberProcess) -> Moment {
        Moment(
            appliedIndex: process.engine.appliedIndex,
            snapshotsCount: process.installedSnapshotsCount)
    }

    // MARK: Responses

    private func readSoon(on host: Host) {
        let delay = Self.interval + simulator.clientRandom.between(0, Self.interval)
        simulator.schedule(after: delay, on: host) { [self] () throws(Violation) in try read() }
    }

    private func read() throws(Violation) {
        guard let host = stream?.host, let call = stream?.call,
            host.incarnation == stream?.incarnation, let process = host.process,
            let port = process.port
        else { return connect() }
        if call.isOpen, !call.isWritable { simulator.coverage.count(.v3WatchBlocked) }
        let responses = port.perform { call.read(WatchResponse.self) }
        let goesOn: Bool
        if host.divergenceCount == stream?.divergenceCount {
            for response in responses { try receive(response, from: process) }
            if call.isOpen, !isSlow { try checkAreTold(by: process) }
            let isMember = simulator.checker.reference.membership[host.id] != nil
            goesOn = !isRestless(percent: 3) && (isMember || !simulator.faultsAreOver)
            if goesOn { port.perform { sendRequests() } }
        } else {
            goesOn = try awaitsRepair(responses, host)
        }
        guard !goesOn || !call.isOpen else { return readSoon(on: host) }
        port.perform { call.cancel() }
        connect()
    }

    private func receive(_ response: WatchResponse, from process: MemberProcess) throws(Violation) {
        guard response.watchID != -1 || response.created else {
            let askedAt = stream?.askedAt.take()
            for watch in watches where watch.state == .open {
                try advance(watch, by: response)
                watch.liveSince = askedAt ?? watch.liveSince
            }
            return simulator.coverage.count(.v3WatchProgress)
        }
        if response.created, response.canceled {
            throw Violation("watches go on", "a watch is refused: \(response.cancelReason)")
        }
        guard let watch = watches.first(where: { $0.id == response.watchID && $0.state != .closed })
        else { return }
        if response.created {
            watch.state = .open
        } else if response.compactRevision > 0 {
            try lose(watch, below: response.compactRevision, process)
        } else {
            try advance(watch, by: response)
            if response.canceled { watch.state = .closed }
        }
    }

    private func advance(_ watch: Watch, by response: WatchResponse) throws(Violation) {
        let revision = response.header.revision
        let changes = checker.changes(in: watch.range, from: watch.next)
            .filter { $0.main <= revision }
        guard revision <= checker.model.revision, changes.count == response.events.count,
            zip(changes, response.events).allSatisfy({ isRight($1, for: $0, watch) })
        else {
            throw Violation(
                "v3 watches get each event once, in order",
                "a watch at \(watch.next) gets the header \(revision) with events of "
                    + "\(response.events.map(\.kv.modRevision)), not \(changes.map(\.main))")
        }
        simulator.coverage.count(.v3WatchEvent, UInt64(changes.count))
        watch.next = max(watch.next, revision + 1)
    }

    /// A compaction may have taken the previous version by the time the member reads the event.
    private func isRight(_ event: WatchEvent, for change: V3Reference.Change, _ watch: Watch)
        -> Bool
    {
        let compactions = watch.wantsPrevious ? [0, checker.model.compactRevision] : [.max]
        return compactions.contains {
            event == checker.model.event(of: change, compactRevision: $0)
        }
    }

    private func lose(_ watch: Watch, below revision: Int64, _ process: MemberProcess)
        throws(Violation)
    {
        let wasLive = watch.liveSince.map {
            !isSlow && $0.snapshotsCount == process.installedSnapshotsCount
                && checker.compactionsCount(after: $0.appliedIndex) <= Self.compactionsMax
        }
        let isCompacted =
            wasLive != true && watch.next < revision && revision <= checker.model.compactRevision
        // A member whose etcd had no v3 data yet has fetched its leader's, which ends all watches.
        let isReplaced =
            simulator.scenario.profile.has(.etcdImport)
            && process.engine.state.historyNumber != stream?.historyNumber
        guard isCompacted || isReplaced else {
            throw Violation(
                "a compaction cancels no watcher that is up to date",
                "\(process.engine.memberID) has dropped the events from \(watch.next) on")
        }
        simulator.coverage.count(.v3WatchCompacted)
        (watch.state, watch.next) = (.closed, revision)
        let cancellation = WatchRequest.cancel(WatchCancelRequest(watchID: watch.id))
        process.port?.perform { stream?.call.write(cancellation) }
    }

    private func checkAreTold(by process: MemberProcess) throws(Violation) {
        for watch in watches where watch.state == .open {
            if let missed = checker.changes(in: watch.range, from: watch.next).first?.main,
                missed <= watch.dueRevision
            {
                throw Violation(
                    "v3 watchers are told of each revision",
                    "\(process.engine.memberID) is silent about \(missed)")
            }
            watch.dueRevision = process.engine.state.v3.store.view.revision
        }
    }

    /// Ignores the events of a store that has diverged. Returns false when its watches have ended.
    private func awaitsRepair(_ responses: [WatchResponse], _ host: Host) throws(Violation) -> Bool
    {
        for response in responses where response.canceled {
            watches.first { $0.id == response.watchID }?.state = .closed
            if !host.hasDiverged { simulator.coverage.count(.v3WatchEndedByRepair) }
        }
        guard watches.contains(where: { $0.state == .open }) else { return false }
        if !host.hasDiverged { stream?.readingsSinceRepair += 1 }
        guard stream?.readingsSinceRepair ?? 0 > 5 else { return true }
        throw Violation("a repair ends all v3 watches", "one on \(host.id) stays open")
    }
}
