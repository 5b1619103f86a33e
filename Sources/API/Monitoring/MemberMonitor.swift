package import ClientPort
package import Cluster
internal import Logging
internal import MemberEngine
package import Metrics
package import NIOCore
internal import Platform
internal import StateMachine
internal import V3Store

package enum MonitoringEndpoint: Equatable, Sendable {
    case statsSelf, statsStore, statsLeader
    case probe(Probe)
    case status, memberStatuses
    case times(query: String)
    case metrics, debugVariables
    case backup, traffic
}

package enum MonitoringReply: Sendable {
    case document(Document)
    case backup(Backup)
    /// The future belongs to the engine's event loop, and never fails.
    case later(EventLoopFuture<Document>)
}

/// Watches the member, and makes the reports on it. Used on the engine's event loop.
package final class MemberMonitor {
    package typealias MetricsWriter = (inout MetricsPage) -> Void

    /// Without one, a request for a backup is answered with 501.
    package weak var backupProvider: (any BackupProvider)?
    /// Without one, the reports describe the requests, the store and the engine only.
    package weak var reporter: (any MemberReporter)?
    /// Each adds the metrics of a protocol.
    private let metricsWriters: [MetricsWriter]

    package var times: WriteTimes

    package var mode: EtcdMode { engine.configuration.mode }

    private let engine: Engine
    private let connections: ConnectionCounts
    /// The port's protocols refer to this monitor.
    private weak var port: ClientPort?
    private var probes: ProbeResponder
    private let version: String
    /// In Unix nanoseconds.
    private let startedAt = WallClock.unixNanoseconds
    private let backups = Backups()
    private var problems = ProblemBoard()
    private var growth = GrowthWatch()
    private var problemsCheckedAt: Int64 = 0
    private var heartbeatDelay = HeartbeatDelay()
    private var lateHeartbeats: UInt64 = 0
    private let log = Logger(label: "etcdserver")

    /// - Parameter version: kvd's own, for `/v2/status`.
    package init(
        _ port: ClientPort, version: String, backupProvider: (any BackupProvider)? = nil,
        reporter: (any MemberReporter)? = nil, metricsWriters: [MetricsWriter] = [],
        times: WriteTimes = WriteTimes()
    ) {
        (engine, connections, self.port) = (port.engine, port.connections, port)
        (self.version, self.metricsWriters, self.times) = (version, metricsWriters, times)
        (self.backupProvider, self.reporter) = (backupProvider, reporter)
        probes = ProbeResponder(port.engine.configuration.mode.healthForm(usesV3: false))
    }

    /// Must be called at each heartbeat interval.
    package func tick() {
        let now = MachineClock.monotonicNanoseconds
        checkHeartbeat(now: now)
        noteTimes()
        // Each problem is reported with its age, so the check also runs without requests.
        guard now - problemsCheckedAt >= 1_000_000_000 else { return }
        problemsCheckedAt = now
        checkForProblems()
    }

    /// - Parameter requests: the sum of all event loops. Only `.metrics` reads it.
    package func reply(to endpoint: MonitoringEndpoint, requests: RequestCounts) -> MonitoringReply
    {
        let stats = StatsReport(engine: engine)
        if case .times = endpoint { noteTimes() }
        return switch endpoint {
        case .probe(let probe): reply(to: probe)
        case .statsSelf: .document(stats.member(startedAt: startedAt))
        case .statsStore: .document(stats.store())
        case .statsLeader: .document(stats.leader(reporter?.peerLatencies() ?? []))
        case .status: .document(Document(.ok, .jsonWithClusterID, status()))
        case .memberStatuses:
            .document(Document(.ok, .jsonWithClusterID, statusReport().allMembers()))
        case .times(let query): .document(times.document(query: query))
        case .metrics: .document(metrics(requests))
        case .debugVariables: .document(DebugVariables.document(engine))
        case .traffic:
            reporter?.traffic().map { .later($0.map { Document(.ok, .jsonWithClusterID, $0) }) }
                ?? .document(Document(.notImplemented, .json, message: "calls are not counted"))
        case .backup: backups.begin(by: backupProvider)
        }
    }

    /// Returns the body of `/v2/status`.
    package func status() -> [UInt8] { statusReport().ownStatus() }

    private func reply(to probe: Probe) -> MonitoringReply {
        let condition = MemberCondition(engine)
        probes.compatibility = mode.healthForm(usesV3: engine.state.v3.isOn)
        guard probes.needsRead(for: probe, condition), let port else {
            return .document(probes.respond(to: probe, condition))
        }
        let document = port.checkQuorum().assumeIsolated().map { [self] refusal in
            probes.respond(to: probe, MemberCondition(engine, readRefusal: refusal))
        }
        return .later(document.nonisolated())
    }

    private func statusReport() -> StatusReport {
        checkForProblems()
        return StatusReport(
            engine: engine, problems: problems, reporter: reporter, version: version)
    }

    private func metrics(_ requests: RequestCounts) -> Document {
        checkForProblems()
        return MemberMetrics(
            engine: engine, meter: requests, connections: connections,
            compatibility: mode.versionForm(usesV3: engine.state.v3.isOn), additions: metricsWriters
        ).document(
            problems, probes, reporter, lateHeartbeats: lateHeartbeats, startedAt: startedAt)
    }

    /// A member that catches up applies its entries later than they were written.
    private func noteTimes() {
        guard engine.standing == .caughtUp, engine.isHealthy, !engine.needsStateTransfer else {
            return
        }
        let now = WallClock.unixNanoseconds / 1_000_000
        let pauseMax = max(
            1000, 3 * engine.configuration.heartbeatInterval.inNanoseconds / 1_000_000)
        guard engine.isAlone || times.hasCaughtUp(now: now, pauseMax: pauseMax) else { return }
        times.note(
            storeIndex: engine.state.storeIndex, revision: engine.state.v3.view.keys.revision,
            now: now)
    }

    private func checkForProblems() {
        var found = ProblemFinder(engine: engine, connections: connections).problems()
        var reported = reporter?.problems() ?? []
        // A member of another history runs, although this one's log says that it has not started.
        for id in engine.membership.ids
        where reported.contains(where: { $0.name == "history \(id)" }) {
            found.removeAll { $0.name == "not-started \(id)" }
        }
        let quota = growth.problem(
            engine.state.v3.view, quota: engine.configuration.v3.quotaBytes,
            now: MachineClock.monotonicNanoseconds)
        if let quota { reported.append(quota) }
        problems.update(
            found + reported, now: MachineClock.monotonicNanoseconds,
            wall: WallClock.unixNanoseconds)
    }

    /// Logs a late heartbeat in etcd's words, which alerts match.
    private func checkHeartbeat(now: Int64) {
        let leadsOthers = engine.isLeader && engine.membership.ids.count > 1
        let interval = engine.configuration.heartbeatInterval.inNanoseconds
        guard let delay = heartbeatDelay.tick(now: now, interval: leadsOthers ? interval : nil)
        else { return }
        lateHeartbeats += 1
        let duration = GoDuration.text(nanoseconds: delay)
        log.warning("failed to send out heartbeat on time (deadline exceeded for \(duration))")
        log.warning("server is likely overloaded")
    }
}
