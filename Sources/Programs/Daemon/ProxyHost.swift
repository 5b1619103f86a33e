import Addresses
import Sockets
import V2API
import GRPCServer
import Logging
import NIOCore
import NIOPosix
import Proxy
import ServerSettings
import Storage
import StorageIO

/// Starts and stops a proxy, which runs instead of a member.
///
///     start: data dir, addresses of the cluster, ports served, endpoints requested
///     stop:  ports closed, requests under way answered
final class ProxyHost: Sendable {
    private let group: MultiThreadedEventLoopGroup
    private let running: NIOLoopBound<Running>
    private let manager: ServiceManager?
    private let ended = EndLatch()

    private static let noGRPC = CallStatus(
        code: 12,
        message: "this kvd is a proxy (--proxy), which passes on HTTP/1 but not gRPC; "
            + "give the client the URLs of the members")

    private final class Running {
        let server: ProxyServer
        var listeners: [Listener] = []
        var watchdog: RepeatedTask?

        init(_ server: ProxyServer) { self.server = server }
    }

    private init(
        _ group: MultiThreadedEventLoopGroup, _ running: NIOLoopBound<Running>,
        _ manager: ServiceManager?
    ) {
        (self.group, self.running, self.manager) = (group, running, manager)
    }

    /// Blocks until clients are served.
    static func start(
        _ reservation: StartupReservation, _ configuration: ServerConfiguration,
        _ reason: ProxyReason, _ security: ServerSecurity, _ manager: ServiceManager?
    ) throws(StartError) -> ProxyHost {
        if let warning = reason.warning(configuration) {
            Logger(label: "etcdmain").critical("\(warning)")
        }
        warnOfMemberFlags(in: configuration)
        let place = try ProxyPlace.open(configuration, reason)
        var settings = configuration.proxyPort(seeds: place.seeds)
        settings.security = security.callsOfProxy()
        let group = reservation.group
        let loop = group.next()
        try ProxyMode(configuration, security, members: place.learnt + place.seeds, on: loop)
            .settle()
        do {
            let running = try loop.submit { [settings] in
                NIOLoopBound(
                    Running(
                        ProxyServer(
                            settings, learnt: place.learnt, directory: place.directory,
                            eventLoop: loop)), eventLoop: loop)
            }.wait()
            try serve(reservation.ports.clients, running, loop, security.acceptClient)
            security.watchFiles(on: loop)
            let host = ProxyHost(group, running, manager)
            host.tellReady(configuration, reason)
            return host
        } catch let error as ListenerError {
            throw StartError(error)
        } catch {
            throw StartError("etcdmain", "\(error)")
        }
    }

    private static func serve(
        _ ports: [ReservedPort], _ running: NIOLoopBound<Running>,
        _ loop: any EventLoop, _ secure: Listener.Setup?
    ) throws {
        let log = Logger(label: "etcdmain")
        var bound: [EndpointURL] = []
        for port in ports {
            let listener = port.listener
            try port.serve(secure: secure) { channel, isSecure in
                try channel.pipeline.syncOperations.addHandler(GRPCRefusal(noGRPC, isAlone: false))
                try running.value.server.initialize(channel, isSecure: isSecure)
            }
            for url in port.urls { log.info("proxy: listening for client requests on \(url)") }
            bound.append(listener.url)
            try loop.submit { running.value.listeners.append(listener) }.wait()
        }
        try loop.submit { [bound] in running.value.server.start(listening: bound) }.wait()
    }

    /// A process can become a proxy by its data dir or by discovery, with the flags of a member.
    private static func warnOfMemberFlags(in configuration: ServerConfiguration) {
        let flags = [
            ("enable-v2", !configuration.servesV2), ("enable-v3", !configuration.servesV3),
            ("enable-grpc-gateway", !configuration.servesGateway),
            ("audit-log", configuration.auditLogPath != nil),
            ("wal-archive", configuration.archive != nil),
        ].filter(\.1).map { configuration.spelling($0.0) }
        guard !flags.isEmpty else { return }
        Logger(label: "etcdmain").warning(
            "a proxy ignores \(flags.joined(separator: ", ")): only the members' settings apply")
    }

    private func tellReady(_ configuration: ServerConfiguration, _ reason: ProxyReason) {
        guard let manager else { return }
        let why =
            switch reason {
            case .asked: ""
            case .clusterFull: " (the discovered cluster was full)"
            case .dataDirectory: " (according to the data dir)"
            }
        let what = configuration.proxy.mode == .readOnly ? "Read-only proxy" : "Proxy"
        manager.tell("READY=1", "STATUS=\(what) of a cluster\(why), not a member")
        let running = running
        running.eventLoop.execute {
            running.value.watchdog = manager.prove(running.eventLoop)
        }
    }

    func stop(_ end: Server.End) { ended.set(end) }

    /// Waits for a reason to end, then stops everything.
    func waitForEnd() -> Server.End {
        let end = ended.wait()
        manager?.tell("STOPPING=1", "STATUS=Stopping")
        let running = running
        try? running.eventLoop.flatSubmit {
            running.value.watchdog?.cancel()
            for listener in running.value.listeners { _ = listener.close() }
            return running.value.server.stop()
        }.wait()
        try? group.syncShutdownGracefully()
        return end
    }
}
