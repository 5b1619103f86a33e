import ProcessSupport
import HTTPServer
import Monitoring
import ClientPort
import RouteServer
import StateMachine
import TestSupport
import V2API
import Cluster
import Foundation
import MemberEngine
import V2Store
import NIOCore
import NIOPosix
import Raft
import RaftModel
import Glibc

/// A cluster of one member: the real engine and store behind the real client port on loopback. It
/// has no disk, and everything counts as durable at once.
///
/// With `KVD_TEST_CLIENT_THREADS=2`, all tests run with client threads.
final class SingleNode: Sendable {
    /// Nothing listens there. Sorts behind the URLs that recorded exchanges add.
    static let peerURL = "http://127.0.0.1:29999"

    static let clientThreads =
        ProcessInfo.processInfo.environment["KVD_TEST_CLIENT_THREADS"].flatMap { Int($0) } ?? 0

    let port: Int
    private let clientGroup: MultiThreadedEventLoopGroup?
    private let eventLoop: any EventLoop
    private let listener: any Channel
    private let loop: NIOLoopBound<SingleNodeLoop>

    /// - Parameters:
    ///   - port: 0 for any free one.
    ///   - clientThreads: 0 if the event loop of the engine serves clients.
    ///   - decidesVersion: false keeps the cluster without a version.
    init(
        on eventLoop: any EventLoop, port: Int = 0, clientThreads: Int = SingleNode.clientThreads,
        configuration: ClientServerConfiguration = ClientServerConfiguration(),
        decidesVersion: Bool = true,
        engine configure: @escaping @Sendable (inout EngineConfiguration) -> Void = { _ in }
    ) throws {
        self.eventLoop = eventLoop
        let port = try port == 0 ? FreePorts.take(1)[0] : port
        let clientGroup =
            clientThreads == 0 ? nil : MultiThreadedEventLoopGroup(numberOfThreads: clientThreads)
        let clientLoops = clientGroup.map { Array($0.makeIterator()) } ?? []
        self.clientGroup = clientGroup
        loop = try eventLoop.submit {
            let loop = SingleNodeLoop(
                eventLoop, port: port, clientLoops: clientLoops, configuration, configure)
            loop.decidesVersion = decidesVersion
            loop.tick()
            return NIOLoopBound(loop, eventLoop: eventLoop)
        }.wait()
        let setup = try eventLoop.submit { [loop] in loop.value.port.connectionSetup() }.wait()
        let group: any EventLoopGroup = if let clientGroup { clientGroup } else { eventLoop }
        listener = try ServerBootstrap(group: group)
            .serverChannelOption(.backlog, value: 1024)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try setup(channel, false) }
            }
            .bind(host: "127.0.0.1", port: port).wait()
        self.port = port
    }

    /// A member for one test, ready to serve; stopped however `body` ends.
    static func with(
        _ configuration: ClientServerConfiguration = ClientServerConfiguration(),
        clientThreads: Int = SingleNode.clientThreads,
        _ body: (SingleNode) throws -> Void
    ) throws {
        let node = try SingleNode(
            on: MultiThreadedEventLoopGroup.singleton.next(), clientThreads: clientThreads,
            configuration: configuration)
        try Readiness.wait(node.port)
        do { try body(node) } catch {
            try node.stop()
            throw error
        }
        try node.stop()
    }

    /// Calls `body` with the engine and the client port, on their loop.
    func onLoop<R: Sendable>(
        _ body: @escaping @Sendable (Engine, ClientPort) -> R
    ) throws -> R {
        try eventLoop.submit { [loop] in
            let node = loop.value
            defer { node.wake() }
            return body(node.engine, node.port)
        }.wait()
    }

    /// Adds a protocol, and waits until all client threads have it. One of them also accepts the
    /// connections here, and could otherwise accept one before it runs that task.
    func add(_ clientProtocol: some ClientProtocol) throws {
        try onLoop { _, port in port.add(clientProtocol) }
        guard let clientGroup else { return }
        for loop in clientGroup.makeIterator() { try loop.submit {}.wait() }
    }

    /// Calls `body` while no client thread runs.
    func withStalledClientThreads(_ body: () throws -> Void) rethrows {
        let gate = DispatchSemaphore(value: 0)
        let loops = clientGroup.map { Array($0.makeIterator()) } ?? []
        for loop in loops { loop.execute { gate.wait() } }
        defer { for _ in loops { gate.signal() } }
        try body()
    }

    /// Calls `body` with the monitor, on its loop.
    func onMonitor(_ body: @escaping @Sendable (MemberMonitor) -> Void) throws {
        try eventLoop.submit { [loop] in body(loop.value.monitor) }.wait()
    }

    /// Stops as a server does: watches end, requests are answered, connections close.
    func stop() throws {
        try listener.close().wait()
        try eventLoop.flatSubmit { [loop] in loop.value.stop() }.wait()
        try clientGroup?.syncShutdownGracefully()
    }
}

/// The part of a `SingleNode` on the engine's event loop. Without client threads it also runs on an
/// event loop that a test advances.
final class SingleNodeLoop {
    let engine: Engine
    let port: ClientPort
    let monitor: MemberMonitor
    var decidesVersion = true
    private let eventLoop: any EventLoop
    private var effects = Effects()
    private var isPumpScheduled = false
    private var isStopped = false
    private static let heartbeat = TimeAmount.milliseconds(20)

    init(
        _ eventLoop: any EventLoop, port: Int, clientLoops: [any EventLoop] = [],
        _ configuration: ClientServerConfiguration,
        _ configure: (inout EngineConfiguration) -> Void = { _ in }
    ) {
        self.eventLoop = eventLoop
        let urls = [SingleNode.peerURL]
        let id = MemberID(peerURLs: urls, token: Cluster.defaultToken)
        let member = Member(id: id, peerURLs: urls, name: "n1")
        var engineConfiguration = EngineConfiguration(
            member: id, cluster: ClusterID(members: [id]),
            attributes: MemberAttributes(
                name: "n1", clientURLs: ["http://127.0.0.1:\(port)"]),
            electionTicks: 10, heartbeatInterval: .milliseconds(20), seed: 1)
        engineConfiguration.store.historyEventsMax = 1000
        configure(&engineConfiguration)
        engine = Engine(
            configuration: engineConfiguration,
            restored: Raft.RestoredState(
                hardState: Bootstrap.hardState([member]), entries: Bootstrap.entries([member])),
            monotonic: Self.clock(CLOCK_BOOTTIME), wall: Self.clock(CLOCK_REALTIME))
        // As a kvd that is alone: members that are added and never start cost no quorum.
        engine.setAllMembersAreKvd(true)
        var wake: () -> Void = {}
        self.port = ClientPort(
            engine: engine, eventLoop: eventLoop, clientLoops: clientLoops,
            limits: configuration.connections, wake: { wake() })
        monitor = MemberMonitor(self.port, version: "")
        let v2 = V2Routes(for: self.port, monitor: monitor, configuration: configuration)
        self.port.add(HTTPProtocol(for: self.port, configuration.http, root: v2))
        wake = { [unowned self] in self.wake() }
    }

    func tick() {
        guard !isStopped else { return }
        advance()
        engine.tick()
        monitor.tick()
        port.tick()
        pump()
        eventLoop.assumeIsolated().scheduleTask(in: Self.heartbeat) { self.tick() }
    }

    /// One pump for all that is handed in during a turn of the loop.
    func wake() {
        guard !isPumpScheduled else { return }
        isPumpScheduled = true
        eventLoop.assumeIsolated().execute {
            self.isPumpScheduled = false
            self.pump()
        }
    }

    private func pump() {
        var isDone = false
        while !isDone {
            advance()
            port.willPump()
            engine.pump(into: &effects)
            isDone = effects.persist.isEmpty && !effects.wantsVersions
            for batch in effects.persist { engine.persisted(through: batch.sequence) }
            if effects.wantsVersions, decidesVersion { engine.versionsLearnt([:]) }
            port.deliver(answers: effects.answers, changes: effects.changes)
        }
    }

    func stop() -> EventLoopFuture<Void> {
        isStopped = true
        port.stop()
        engine.stop(nil)
        pump()
        return port.finish()
    }

    private func advance() {
        engine.advance(
            monotonic: Self.clock(CLOCK_BOOTTIME), wall: Self.clock(CLOCK_REALTIME))
    }

    private static func clock(_ id: clockid_t) -> Int64 {
        var time = timespec()
        clock_gettime(id, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
