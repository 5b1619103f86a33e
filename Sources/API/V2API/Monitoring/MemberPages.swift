internal import Cluster
internal import MemberEngine
internal import V2Store
internal import Logging
internal import Metrics
internal import Platform
internal import Synchronization

/// The pages about the member itself: health, statistics, metrics, problems and backups.
///
/// They need all of the engine, so they are made on its event loop. A client thread asks for one
/// with `EngineRequest.page`.
final class MemberPages {
    let engine: Engine
    let configuration: ClientServerConfiguration
    let shared: SharedPortState
    /// Unix nanoseconds.
    let startedAt = WallClock.unixNanoseconds
    /// Without one, a request for a backup is answered with 501.
    weak var backupProvider: (any BackupProvider)?
    /// Each backup may keep much of an old state in memory, so there is one at a time.
    let backupLock = BackupLock()
    /// Without one, the pages describe the requests, the store and the engine only.
    weak var reporter: (any MemberReporter)?
    var problems = ProblemBoard()
    var heartbeatDelay = HeartbeatDelay()
    /// Heartbeats that this member sent too late as the leader.
    var lateHeartbeats: UInt64 = 0
    /// The requests of all event loops; set for each page.
    var meter = RequestMeter()
    let serverLog = Logger(label: "etcdserver")
    /// The page being written. Its memory is used again.
    var body = ByteWriter()

    init(_ engine: Engine, _ configuration: ClientServerConfiguration, _ shared: SharedPortState) {
        (self.engine, self.configuration, self.shared) = (engine, configuration, shared)
    }

    /// - Parameter meter: counts the requests of all event loops.
    func page(_ endpoint: Endpoint, _ meter: RequestMeter) -> PageReply {
        body.removeAll()
        self.meter = meter
        defer { self.meter = RequestMeter() }
        let answer: Answer
        switch endpoint {
        case .statsSelf: answer = statsSelf()
        case .statsStore: answer = statsStore()
        case .statsLeader: answer = statsLeader()
        case .metrics: answer = metrics()
        case .health: answer = health()
        case .status: answer = status()
        case .memberStatuses: answer = memberStatuses()
        case .debugVariables: answer = debugVariables()
        case .backup: return backup()
        case .keys, .members, .machines, .auth, .invalidAuthPath, .version, .logLevel, .webPage:
            preconditionFailure("client threads answer these")
        }
        return .page(answer, Array(body.bytes))
    }

    /// Called about once a second.
    func giveBackScratch() { body.giveBack() }
}

/// The answer to a request for one of the `MemberPages`.
enum PageReply: Sendable {
    case page(Answer, [UInt8])
    case stream(BodyOpening)
}
