import ClientPort
import GRPCServer
import HTTPServer
import MemberEngine
import Models
import Monitoring
import NIOCore
import NIOEmbedded
import RouteServer
import StateMachine
import V2API
import V3API
import V3Model

/// A member's real client port with both APIs, on an event loop that follows virtual time.
///
///     SimulatedSocket ── bytes of HTTP/1 ──▶ RouteServer, V2API ─┐
///     SimulatedCall ──── messages ─────────▶ V3API ──────────────┴─ ClientPort ─ Engine
///
/// Clients must make no request that needs another thread: no password is hashed, and no read
/// visits more than a thousand keys.
final class SimulatedPort {
    /// The port's tickets have connections below this, and those of the workloads from here on.
    static let connectionsEnd: UInt32 = 1 << 16
    static let tokenSeconds: Int64 = 2

    let census = CallCensus()
    private unowned let host: Host
    private let engine: Engine
    private let loop = EmbeddedEventLoop()
    private let port: ClientPort
    private let v3: V3Loop
    private let authenticator = Authenticator(lifetimeSeconds: SimulatedPort.tokenSeconds)
    private var calls: [SimulatedCall] = []
    private var sockets: [SimulatedSocket] = []
    private var hasCaughtUp = false

    init(_ host: Host, _ engine: Engine) {
        (self.host, self.engine) = (host, engine)
        var v2 = ClientServerConfiguration()
        v2.streamBacklogBytesMax = host.simulator.conditions.streamBacklogBytes
        port = ClientPort(
            engine: engine, eventLoop: loop, limits: v2.connections,
            clock: PortClock(PortTime(host))
        ) { [unowned host] in host.needsTurn() }
        let monitor = MemberMonitor(port, version: "")
        let routes = V2Routes(for: port, monitor: monitor, configuration: v2)
        port.add(HTTPProtocol(for: port, v2.http, root: routes))
        var settings = V3Settings()
        (settings.authenticator, settings.progressInterval) = (authenticator, .milliseconds(300))
        let member = V3Member(engine.configuration, settings: settings)
        port.add(V3Protocol(member, transport: GRPCSettings()))
        guard let service = port.localLoop?.service(V3LoopService.self) else {
            preconditionFailure("a port without client threads serves on the engine's loop")
        }
        v3 = service.v3
    }

    // MARK: The member

    func tick() {
        runDueTasks()
        port.tick()
    }

    /// A busy loop runs one round of its deferred tasks for each turn of the engine.
    func deliver(answers: [(Ticket, Outcome)], changes: StateChanges) {
        noteStanding()
        port.deliver(answers: answers, changes: changes)
        guard host.simulator.conditions.hasBusyLoop else { return runDueTasks() }
        loop.advanceTime(to: min(now, loop.now + .microseconds(10)))
    }

    func stop() {
        port.stop()
        for call in calls { call.stop() }
    }

    /// The process has ended. The engine's last answers reach no client, and only free the waiters.
    func close() {
        for call in calls { call.cancel() }
        for socket in sockets { socket.close() }
        port.stop()
        var effects = Effects()
        engine.onRaftEvent = nil
        engine.stop(nil)
        engine.pump(into: &effects)
        port.deliver(answers: effects.answers, changes: StateChanges())
        _ = port.finish()
        try? loop.syncShutdownGracefully()
    }

    private var now: NIODeadline { .uptimeNanoseconds(UInt64(host.simulator.now)) }

    private func runDueTasks() {
        noteStanding()
        loop.advanceTime(to: now)
    }

    private func noteStanding() {
        guard engine.standing == .caughtUp else { return }
        hasCaughtUp = true
        authenticator.caughtUp(appliedIndex: engine.appliedIndex)
    }

    // MARK: Clients

    /// Runs a client's step as the event loop handles a socket's input.
    func perform<Value>(_ step: () -> Value) -> Value {
        host.advance()
        runDueTasks()
        defer { v3.loop.flush() }
        return step()
    }

    /// Begins a call of the v3 API, such as `KV/Put`. `then` runs at its end, within the port, so
    /// it may only check and plan.
    @discardableResult
    func call(
        _ name: String, _ request: some WireMessage, as metadata: CallMetadata = CallMetadata(),
        then: @escaping (SimulatedCall) throws(Violation) -> Void = { _ in }
    ) -> SimulatedCall {
        guard let method = v3.methods["/etcdserverpb.\(name)"] ?? v3.methods["/\(name)"] else {
            preconditionFailure("the v3 API has no method \(name)")
        }
        let call = SimulatedCall(metadata, census) { [self] call in
            calls.removeAll { $0 === call }
            host.simulator.checking { () throws(Violation) in
                try checkEnd(of: call)
                try then(call)
            }
        }
        calls.append(call)
        perform {
            _ = v3.loop.beginRequest(slot: .max, isAlone: false)
            if engine.standing == .behind { host.simulator.coverage.count(.callHeld) }
            call.start(method, request.encoded())
        }
        return call
    }

    private func checkEnd(of call: SimulatedCall) throws(Violation) {
        guard call.failed(with: .notForLearner) || (call.failed(with: .noLeader) && !hasCaughtUp)
        else { return }
        throw Violation(
            "calls wait for a member that catches up",
            "\(host.id) says \(call.status?.message ?? "")")
    }

    /// Opens a connection, and sends an HTTP request without a body.
    func request(_ method: String, _ target: String) -> SimulatedSocket {
        sockets.removeAll { !$0.isOpen }
        let socket = perform {
            SimulatedSocket(port, loop, sending: "\(method) \(target) HTTP/1.1\r\nHost: m\r\n\r\n")
        }
        sockets.append(socket)
        return socket
    }
}

/// A host's clocks. In some runs each measurement takes time, so that the turns of watches end.
private final class PortTime: PortClock.Source {
    private unowned let host: Host
    private var last: Int64 = 0

    init(_ host: Host) { self.host = host }

    var monotonic: Int64 {
        last = max(last + (host.simulator.conditions.hasBusyLoop ? 300_000 : 0), host.monotonic)
        return last
    }

    var sinceBoot: Int64 { host.monotonic }
    var wall: Int64 { host.wall }
}
