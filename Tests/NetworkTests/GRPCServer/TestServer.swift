import ClientPort
import Cluster
import GRPCServer
import HTTPServer
import MemberEngine
import NIOCore
import NIOPosix
import Platform
import ProcessSupport
import Raft
import RaftModel
import StateMachine
import Synchronization

/// A client port that serves only `TestMethods`. Its engine never runs.
final class TestServer: Sendable {
    let port: Int
    let log = CallLog()
    private let eventLoop: any EventLoop
    private let clientPort: NIOLoopBound<ClientPort>
    private let listener: any Channel
    private let ticks: RepeatedTask

    /// Runs `body` with a server and a client of it.
    static func with(
        _ configure: (inout GRPCSettings) -> Void = { _ in },
        body: (TestServer, GRPCClient) throws -> Void
    ) throws {
        var settings = GRPCSettings()
        configure(&settings)
        let server = try TestServer(settings)
        defer { try? server.stop().wait() }
        let client = try GRPCClient(port: server.port)
        defer { client.close() }
        try body(server, client)
    }

    private init(_ settings: GRPCSettings) throws {
        let eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let (clientPort, setup) = try eventLoop.submit { [log] in
            var limits = ConnectionLimits()
            limits.stopTimeout = .seconds(60 * Patience.factor)
            let port = ClientPort(
                engine: Self.makeEngine(), eventLoop: eventLoop, limits: limits,
                wake: {})
            port.add(TestProtocol(settings: settings, log: log))
            return (NIOLoopBound(port, eventLoop: eventLoop), port.connectionSetup())
        }.wait()
        listener = try ServerBootstrap(group: eventLoop).childChannelInitializer { channel in
            channel.eventLoop.makeCompletedFuture { try setup(channel, false) }
        }.bind(host: "127.0.0.1", port: 0).wait()
        port = listener.localAddress?.port ?? 0
        ticks = eventLoop.scheduleRepeatedTask(initialDelay: .zero, delay: .milliseconds(50)) { _ in
            clientPort.value.tick()
        }
        (self.eventLoop, self.clientPort) = (eventLoop, clientPort)
    }

    func stop() -> EventLoopFuture<Void> {
        ticks.cancel()
        listener.close(promise: nil)
        return eventLoop.flatSubmit { [clientPort] in
            clientPort.value.stop()
            return clientPort.value.finish()
        }
    }

    private static func makeEngine() -> Engine {
        let configuration = EngineConfiguration(
            member: MemberID(1), cluster: ClusterID(members: [MemberID(1)]),
            attributes: MemberAttributes(name: "n1", clientURLs: []), electionTicks: 10,
            heartbeatInterval: .milliseconds(20), seed: 1)
        return Engine(
            configuration: configuration, restored: Raft.RestoredState(), monotonic: 0, wall: 0)
    }
}

/// What the methods have seen, for the test's thread.
final class CallLog: Sendable {
    private let counts = Mutex<[String: Int]>([:])

    func count(_ event: String) { counts.withLock { $0[event, default: 0] += 1 } }

    func wait(for count: Int, _ event: String) throws {
        let end = ContinuousClock.now + .seconds(20) * Patience.factor
        while self[event] < count {
            guard .now < end else { throw GRPCClientError.timedOut }
            MachineClock.sleep(nanoseconds: 1_000_000)
        }
    }

    subscript(event: String) -> Int { counts.withLock { $0[event] ?? 0 } }
}

private struct TestProtocol: ClientProtocol {
    let settings: GRPCSettings
    let log: CallLog

    var preface: [UInt8] { GRPCService.preface }

    func makeService(on loop: ClientLoop) -> any LoopService {
        let methods = TestMethods(loop, log).all
        return TestService(GRPCService(loop: loop, settings: settings, methods: methods))
    }

    func tick(now: Int64) {}
    func finish() {}
}

private final class TestService: LoopService {
    let grpc: GRPCService

    init(_ grpc: GRPCService) { self.grpc = grpc }

    func accept(_ channel: any Channel, isSecure: Bool, _ choice: ProtocolChoice) throws {
        try grpc.accept(channel, isSecure: isSecure, choice)
    }

    func refuse(_ channel: any Channel) throws { try grpc.refuse(channel) }
    func releaseUnusedMemory() { grpc.releaseUnusedMemory() }
    func willDeliver(_ answers: [(Ticket, Outcome)]) {}
    func deliver(_ changes: StateChanges) {}
    func willStop() {}
}
