import Addresses
import ClientPort
import Cluster
import GRPCServer
import Logging
import MemberDriver
import MemberEngine
import Monitoring
import NIOCore
import NIOPosix
import PeerTransport
import RaftModel
import RouteServer
import ServerSettings
import Sockets
import Storage
import StorageIO
import Synchronization
import V2API
import V3API

/// Starts the parts of a node in order, and stops them in the reverse of it.
///
///     start: data dir locked and ports bound (`StartupReservation`), data dir read, engine, log
///            writer, time begins, ports served
///     stop:  leadership handed over, clients and peers refused, waiting requests answered, log
///            written and closed
///
/// The locks come first, so that a second server with the same flags can name the process that has
/// the data dir. The ports come last, because a node that has not begun would drop the log batches
/// that a request or a message causes.
final class Server: Sendable {
    /// Why the process ends.
    enum End: Equatable, Sendable {
        case signal(Int32)
        /// The member was removed from the cluster.
        case removed
        /// The other members run etcd 3, which gets the data dir back.
        case leftToEtcd
        case failed
    }

    private let group: MultiThreadedEventLoopGroup
    private let clientGroup: MultiThreadedEventLoopGroup?
    private let running: NIOLoopBound<Running>
    private let workers: SnapshotWorkers
    private let scrubber: IntegrityChecker?
    private let ceiling: @Sendable () -> MemoryCeiling
    private let trimmer = MemoryTrimmer()
    private let memory: MemoryWatcher
    private let ended: EndLatch

    /// The parts on the engine's event loop.
    private final class Running {
        let node: RunningMember
        let parts: ServerIO.Parts
        let metricsPort: MetricsPort
        let times: TimesFile
        var listeners: [Listener] = []

        init(
            _ node: RunningMember, _ parts: ServerIO.Parts, _ metricsPort: MetricsPort,
            _ times: TimesFile
        ) {
            (self.node, self.parts, self.metricsPort, self.times) = (
                node, parts, metricsPort, times
            )
        }
    }

    private init(
        _ reservation: StartupReservation, running: NIOLoopBound<Running>,
        workers: SnapshotWorkers, scrubber: IntegrityChecker?, memory: MemoryWatcher,
        ceiling: @escaping @Sendable () -> MemoryCeiling, ended: EndLatch
    ) {
        (group, clientGroup) = (reservation.group, reservation.clientGroup)
        (self.running, self.ceiling, self.ended) = (running, ceiling, ended)
        (self.workers, self.scrubber, self.memory) = (workers, scrubber, memory)
    }

    /// Opens the data dir, and starts everything. Blocks until clients are served.
    static func start(
        _ reservation: StartupReservation, _ directory: DataDirectoryReservation<PosixStorage>,
        _ asked: ServerConfiguration, _ security: ServerSecurity, _ manager: ServiceManager?
    ) throws(StartError) -> Server {
        let loop = reservation.group.next()
        let probe = ClusterProbe(eventLoop: loop, security: security.transport)
        let startup = try MemberStartup.run(directory, asked, probe)
        let (configuration, mode) = try ModeKeeper.settle(
            startup, secured: asked, security, probe.client)
        let start = startup.start
        warnOfUnsyncedNames(start.directory)
        let seed = Seed(
            configuration: configuration, start: start, hosts: startup.hosts.compactMap(Peer.init),
            manager: manager, security: security, mode: mode,
            clientLoops: reservation.clientGroup.map { Array($0.makeIterator()) } ?? [],
            traffic: TrafficBoard(audit: configuration.auditLogPath.map(AuditLog.init)))
        do {
            let running = try loop.submit { try makeRunning(seed, loop) }.wait()
            let memory = MemoryWatcher(flag: configuration.memoryBytesMax) { use in
                loop.execute { running.value.node.driver.memoryMeasured(use) }
            }
            loop.execute { [authenticator = security.authenticator] in
                running.value.node.onceCaughtUp(authenticator.caughtUp)
            }
            let scrubber = try startScrubbing(configuration, running, loop)
            // A thread that cannot start ends the process, so all start before it serves.
            let server = Server(
                reservation, running: running, workers: seed.workers, scrubber: scrubber,
                memory: memory, ceiling: configuration.presentCeiling, ended: seed.ended)
            try serve(reservation.ports, security, running, loop)
            loop.execute { running.value.node.oncePublished { ReadyLines.write(configuration) } }
            security.watchFiles(on: loop)
            return server
        } catch let failure as StartError {
            throw failure
        } catch {
            throw StartError("etcdmain", "\(error)")
        }
    }

    /// Shared folders and some network file systems cannot sync a directory.
    private static func warnOfUnsyncedNames(_ directory: DataDirectory<PosixStorage>) {
        let paths = [directory.walPath, directory.snapPath]
        guard let path = paths.first(where: { !directory.storage.canSyncDirectory($0) }) else {
            return
        }
        Logger(label: "etcdmain").warning(
            """
            the file system of \(path) cannot make new file names durable: after a power loss, \
            files may be missing. Use a local disk where that matters
            """)
    }

    /// The parts are made from this on the event loop. The starting thread does not use it any
    /// more.
    private struct Seed: @unchecked Sendable {
        let configuration: ServerConfiguration
        let start: MemberStart<PosixStorage>
        /// The members of the cluster, if this one joins it with an empty log.
        let hosts: [Peer]
        let manager: ServiceManager?
        let security: ServerSecurity
        let mode: ToldMode
        let clientLoops: [any EventLoop]
        let traffic: TrafficBoard
        let ended = EndLatch()
        let workers = SnapshotWorkers()
    }

    private static func makeRunning(
        _ seed: Seed, _ loop: any EventLoop
    ) throws -> NIOLoopBound<Running> {
        let (configuration, start, ended) = (seed.configuration, seed.start, seed.ended)
        let engine = start.makeEngine(engineConfiguration(configuration, start), .now)
        let report = seed.manager.map {
            ServiceReport($0, engine, start, isJoining: !seed.hosts.isEmpty, loop)
        }
        let node = RunningMember(
            start, engine, snapshotFilesMax: configuration.snapshotFilesMax, workers: seed.workers,
            eventLoop: loop, report: report
        ) { reason in
            switch reason {
            case .removedFromCluster: ended.set(.removed)
            case .majorityRunsEtcd3: ended.set(.leftToEtcd)
            default: ended.set(.failed)
            }
        }
        let writer = makeWriter(node, start, ended)
        let peers = PeerTransport(transportConfiguration(seed), eventLoop: loop, delegate: node)
        let (backups, metrics) = (LiveBackups(engine), makeMetrics(seed, node, writer, peers))
        let times = TimesFile(memberPath: start.directory.memberPath)
        let (clients, monitor, metricsPort) = makeClientPort(
            seed, node, backups, metrics, times: times.load())
        let etcds = EtcdPeers(node.driver, peers, seed.security)
        let parts = ServerIO.Parts(
            writer: writer, peers: peers, clients: clients, monitor: monitor, backups: backups,
            metrics: metrics, archive: metrics.archive, etcds: etcds,
            authenticator: seed.security.authenticator)
        let bound = NIOLoopBound(monitor, eventLoop: loop)
        loop.scheduleRepeatedTask(initialDelay: .seconds(10), delay: .seconds(10)) { _ in
            times.save(&bound.value.times)
        }
        if start.mayBeContested {
            node.driver.awaitOlderCluster(isLocal: configuration.areAllOnThisMachine)
        }
        node.begin(parts, hosts: seed.hosts)
        return NIOLoopBound(Running(node, parts, metricsPort, times), eventLoop: loop)
    }

    private static func makeMetrics(
        _ seed: Seed, _ node: RunningMember, _ writer: LogWriter<PosixStorage>,
        _ peers: PeerTransport
    ) -> LiveMetrics {
        let (configuration, walPath) = (seed.configuration, seed.start.directory.walPath)
        let problems = LiveProblems(
            dataDirectory: configuration.dataDirectory, walPath: walPath,
            heartbeat: configuration.heartbeatInterval, hasForceFlag: configuration.forcesNewCluster
        )
        let archive = configuration.archive.map {
            LiveArchive($0, node.engine, writer, walPath: walPath)
        }
        return LiveMetrics(
            node, writer, peers, problems, calls: LiveTraffic(seed.traffic, node.engine, peers),
            archive: archive)
    }

    private static func makeClientPort(
        _ seed: Seed, _ node: RunningMember, _ backups: LiveBackups, _ metrics: LiveMetrics,
        times: WriteTimes
    ) -> (ClientPort, MemberMonitor, MetricsPort) {
        let (engine, loop) = (node.engine, node.eventLoop)
        var settings = seed.configuration.clientPort()
        settings.traffic = seed.traffic
        let authenticator = seed.security.authenticator
        settings.v3Passwords = authenticator.takesPasswords ? authenticator.passwords : nil
        let port = ClientPort(
            engine: engine, eventLoop: loop, clientLoops: seed.clientLoops,
            limits: settings.connections, wake: { node.driver.needsTurn() })
        let (v3, writers) = makeV3(seed, engine)
        let monitor = MemberMonitor(
            port, version: ProductVersion.own, backupProvider: backups, reporter: metrics,
            metricsWriters: writers, times: times)
        let router = seed.configuration.makeRouter()
        let v2 = V2Routes(for: port, monitor: monitor, configuration: settings, router: router)
        // A router has all paths.
        let gateway = router == nil ? seed.configuration.gateway : nil
        port.add(HTTPProtocol(for: port, settings.http, root: v2, mounted: gateway))
        port.add(v3)
        return (port, monitor, MetricsPort(monitor, on: loop, requestCounts: v2.requestCounts))
    }

    private static func makeV3(
        _ seed: Seed, _ engine: Engine
    ) -> (V3Protocol, metricsWriters: [MemberMonitor.MetricsWriter]) {
        var settings = seed.configuration.v3Settings
        settings.traffic = seed.traffic
        settings.authenticator = seed.security.authenticator
        let (member, meter) = (V3Member(engine.configuration, settings: settings), CallMeter())
        var transport = seed.configuration.grpcSettings
        transport.meter = meter
        return (V3Protocol(member, transport: transport), [meter.write, member.write])
    }

    private static func makeWriter(
        _ node: RunningMember, _ start: MemberStart<PosixStorage>, _ ended: EndLatch
    ) -> LogWriter<PosixStorage> {
        let (loop, bound) = (node.eventLoop, NIOLoopBound(node, eventLoop: node.eventLoop))
        // Nothing else uses it: the start hands it over here.
        nonisolated(unsafe) let wal = start.wal
        let writer = LogWriter(
            wal: wal, voteRecord: start.vote, reportsUnsyncedBatches: false,
            onDurable: { [signal = node.io.syncSignal] sequence in
                guard !signal.offer(sequence) else { return }
                loop.execute { bound.value.driver.persisted(through: sequence) }
            },
            onFailure: { error in
                Logger(label: "etcdserver").critical(
                    "the log cannot be written, so nothing can be acknowledged any more: \(error)")
                ended.set(.failed)
            },
            onEvent: { event in loop.execute { bound.value.take(event) } })
        writer.reportReleaseFailures {
            Logger(label: "wal").error("the log grows, because old segments remain: \($0)")
        }
        return writer
    }

    private static func transportConfiguration(_ seed: Seed) -> TransportConfiguration {
        let (configuration, identity) = (seed.configuration, seed.start.identity)
        var transport = TransportConfiguration(
            member: identity.memberID, cluster: identity.clusterID,
            peerURLs: configuration.advertisedPeerURLs,
            electionTimeout: configuration.electionTimeout)
        transport.tls = seed.security.transport
        transport.mode = { [mode = seed.mode] in mode.report.withLock { $0 } }
        let ceiling = configuration.presentCeiling
        transport.memoryRoomBytes = { ceiling().roomBytes() }
        transport.timing.silenceMax = TimeAmount(configuration.raftTuning.peerSilenceMax)
        transport.configuredMemberURLs = configuration.initialCluster.members
            .filter { $0.name != configuration.name }.flatMap(\.urls)
        return transport
    }

    /// At most a tenth of a small disk, because the log behind the kept snapshots must fit on it.
    private static func snapshotLogBytes(
        _ configuration: ServerConfiguration, _ walPath: String
    ) -> Int {
        let wanted = configuration.snapshotLogBytes
        guard let space = DiskUsage.space(at: walPath) else { return wanted }
        return min(wanted, max(1 << 20, Int(clamping: space.total / 10)))
    }

    private static func engineConfiguration(
        _ configuration: ServerConfiguration, _ start: MemberStart<PosixStorage>
    ) -> EngineConfiguration {
        let identity = start.identity
        var engine = EngineConfiguration(
            member: identity.memberID, cluster: identity.clusterID,
            attributes: MemberAttributes(
                name: configuration.name,
                clientURLs: configuration.advertisedClientURLs.map(\.description)),
            electionTicks: configuration.electionTicks,
            heartbeatInterval: configuration.heartbeatInterval,
            seed: identity.memberID.rawValue ^ UInt64.random(in: .min ... .max))
        engine.store = configuration.storeOptions
        if let limit = configuration.memoryLimit { engine.flow.fit(memoryLimit: limit) }
        engine.advancesFirstElection = configuration.raftTuning.advancesFirstElection
        engine.snapshotEntryCount = configuration.snapshotEntryCount
        engine.snapshotLogBytes = snapshotLogBytes(configuration, start.directory.walPath)
        engine.verifyEntryCount = configuration.verifyEntryCount
        engine.refusesUnsafeReconfiguration = configuration.refusesUnsafeReconfiguration
        engine.mode = configuration.mode
        engine.hold = HoldSettings()
        engine.v3 = configuration.v3Duties
        engine.v3.corruptCheckInterval = configuration.keySpace.corruptCheckInterval
        return engine
    }

    /// Serves the ports, peers first.
    private static func serve(
        _ ports: ReservedPorts, _ security: ServerSecurity,
        _ running: NIOLoopBound<Running>, _ loop: any EventLoop
    ) throws {
        let log = Logger(label: "etcdmain")
        for port in ports.peers {
            let listener = port.listener
            try port.serve(
                loop.submit { try running.value.parts.peers.adopt(listener) }.wait())
            log.info("listening for peers on \(listener.url)")
        }
        let choice: ProtocolChoice = ports.grpc.isEmpty ? .all : .routes
        let (accept, acceptGRPC) = try loop.submit {
            let clients = running.value.parts.clients
            return (clients.connectionSetup(for: choice), clients.connectionSetup(for: .grpc))
        }.wait()
        let listeners = (ports.clients + ports.metrics + ports.grpc).map(\.listener)
        try loop.submit { running.value.listeners = listeners }.wait()
        for port in ports.metrics {
            try port.serve(secure: security.acceptClient) { channel, _ in
                try running.value.metricsPort.accept(channel)
            }
            for url in port.urls { log.info("listening for metrics on \(url)") }
        }
        for port in ports.grpc { try serveGRPC(on: port, security, acceptGRPC) }
        for port in ports.clients {
            try port.serve(secure: security.clientSetup(prefersHTTP2: true), accept)
            for url in port.urls { log.info("listening for client requests on \(url)") }
        }
    }

    private static func serveGRPC(
        on port: ReservedPort, _ security: ServerSecurity,
        _ accept: @escaping @Sendable (any Channel, Bool) throws -> Void
    ) throws {
        let log = Logger(label: "etcdmain")
        // Released versions start without a certificate for this port.
        guard port.listener.url.scheme != .https || security.acceptClient != nil else {
            log.warning("\(port.listener.url) serves nothing: set --cert-file and --key-file")
            return try port.serve { $0.close(promise: nil) }
        }
        try port.serve(secure: security.clientSetup(prefersHTTP2: true), accept)
        for url in port.urls { log.info("listening for gRPC requests on \(url)") }
    }

    private static func startScrubbing(
        _ configuration: ServerConfiguration, _ running: NIOLoopBound<Running>,
        _ loop: any EventLoop
    ) throws -> IntegrityChecker? {
        guard let interval = configuration.scrubInterval else { return nil }
        return try loop.submit {
            let node = running.value.node
            let scrubber = IntegrityChecker(
                node.files.directory, node.files.snapshots, within: configuration.presentCeiling)
            node.scrub(every: interval, scrubber)
            running.value.parts.metrics.scrubber = scrubber
            return scrubber
        }.wait()
    }

    /// Ends the server. The first reason counts.
    func stop(_ end: End) { ended.set(end) }

    /// Waits for a reason to end, then stops everything.
    func waitForEnd() -> End {
        let end = DescriptorWait.withoutLimit(ended.wait)
        if end == .removed { Self.sayRemoved() }
        let running = self.running
        if case .signal = end { retire() }
        let rest = try? running.eventLoop.submit {
            let (parts, times) = (running.value.parts, running.value.times)
            parts.archive?.flush()
            return (
                archiver: parts.archive?.archiver, file: times, times: parts.monitor.times,
                audit: parts.metrics.calls.board.audit
            )
        }.wait()
        let directory = try? running.eventLoop.submit { running.value.node.files.directory }.wait()
        let writer = try? running.eventLoop.flatSubmit {
            Self.stopServing(running.value, end)
        }.wait()
        scrubber?.stop()
        trimmer.stop()
        memory.stop()
        writer?.stop()
        rest?.archiver?.finish()
        rest?.audit?.flush()
        if case .signal = end, let rest { rest.file.finish(with: rest.times) }
        workers.stop()
        if end == .leftToEtcd, let directory {
            Etcd3DataDirectory.handBack(directory, within: ceiling())
        }
        try? clientGroup?.syncShutdownGracefully()
        try? group.syncShutdownGracefully()
        return end
    }

    /// Hands leadership over and finishes requests.
    private func retire() {
        let running = self.running
        try? running.eventLoop.flatSubmit {
            // New clients go to other members.
            for listener in running.value.listeners { _ = listener.close() }
            running.value.listeners = []
            return running.value.node.retire()
        }.wait()
    }

    /// In etcd's words.
    private static func sayRemoved() {
        let log = Logger(label: "etcdserver")
        log.error("\(StopReason.removedFromCluster)")
        log.info("the data-dir used by this member must be removed.")
    }

    /// Runs on the event loop. Returns the log's writer, whose stop may block.
    private static func stopServing(
        _ running: Running, _ end: End
    ) -> EventLoopFuture<LogWriter<PosixStorage>> {
        let closing = running.listeners.map { $0.close() }
        running.node.stop(end == .removed ? .removedFromCluster : nil)
        let writer = running.parts.writer
        let loop = running.parts.peers.eventLoop
        return EventLoopFuture.whenAllComplete(
            closing + [running.parts.clients.finish(), running.parts.peers.stop()], on: loop
        ).map { _ in writer }
    }
}
