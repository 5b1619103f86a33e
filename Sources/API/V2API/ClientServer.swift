internal import ClientPort
internal import Cluster
internal import HTTPServer
internal import Logging
internal import MemberEngine
internal import Monitoring
internal import NIOCore
internal import RaftModel
internal import RouteServer
internal import StateMachine
internal import V2Store

/// Serves the v2 API on one event loop. Everything is called on that loop.
///
/// See `V2API` for how a request travels.
final class ClientServer: RootRoutes {
    let loop: ClientLoop
    let engine: EngineAccess
    let eventLoop: any EventLoop
    let configuration: ClientServerConfiguration
    let shared: SharedState
    /// nil if all paths are a member's.
    let router: (any RequestRouter)?
    let servesV2: Bool
    let events: EventSender
    let meter = RequestMeter()
    let reads: ReadCounter
    let authLog = Logger(label: "auth")
    var gate: AuthGate
    var reportBudget = ReportBudget()
    /// Describes the request that was handled last.
    var current = RequestStart()
    /// The connection whose request is being handled. It is not valid at other times.
    unowned(unsafe) var caller: V2Connection?
    /// The result of the lookup of the request that is being handled.
    var found: FoundNode?
    let traffic: TrafficMeter?
    let audit: AuditLog?
    /// Whether the audit log or `kvctl top` wants more than the count of each write.
    var isObserved: Bool

    // Memory used again for each request; see `ByteWriter`.
    var pathScratch = ByteWriter()
    var keyScratch = ByteWriter()
    var formScratch = ByteWriter()
    var body = ByteWriter()
    var listing = ListingWriter()

    init(
        _ loop: ClientLoop, _ configuration: ClientServerConfiguration, _ shared: SharedState,
        router: (any RequestRouter)?
    ) {
        (self.loop, engine, eventLoop) = (loop, loop.engine, loop.eventLoop)
        (self.configuration, self.shared, self.router) = (configuration, shared, router)
        servesV2 = configuration.servesV2
        events = EventSender(loop, configuration)
        reads = ReadCounter(loop.engine.local)
        gate = AuthGate(shared.credentials)
        traffic = configuration.traffic.map { TrafficMeter($0, api: 2) }
        (audit, isObserved) = (configuration.traffic?.audit, configuration.traffic?.audit != nil)
    }

    // MARK: - RootRoutes

    func makeRoutes(for connection: ClientConnection) -> any ConnectionRoutes {
        V2Connection(self, connection)
    }

    func countOtherAnswer(_ status: Status, isMounted: Bool, start: Int64) {
        meter.countAnswered(RequestStart(kind: isMounted ? .gateway : .other, at: start), status)
    }

    func willDeliver(_ answers: [(Ticket, Outcome)]) {
        if engine.authRevision != gate.watchesRevision { recheckWatches() }
        if let router { followUp(answers, router) }
    }

    func deliver(_ changes: StateChanges) {
        if !changes.v2EndedWatches.isEmpty { endWatches(in: changes) }
        events.send(changes.v2Notifications)
        if !changes.v2CutStreams.isEmpty { endStreams(changes.v2CutStreams) }
    }

    func willStop() { events.sendWaiting() }

    func releaseUnusedMemory() {
        pathScratch.giveBack()
        keyScratch.giveBack()
        formScratch.giveBack()
        body.giveBack()
        events.sharedEvent.giveBackScratch()
        events.limitBacklog()
        drainTraffic()
    }

    // MARK: - Connections

    /// Returns the connection in the ticket's slot, which may be a later one than the ticket's.
    func connection(of ticket: Ticket) -> V2Connection? {
        loop.receiver(of: ticket) as? V2Connection
    }
}

extension EngineAccess {
    var tree: Tree { view.v2Tree }
}
