/// The server process: reads flags, connects the parts, starts and stops them.
///
///     Daemon                     reads flags and environment, starts a `Server`, waits for its end
///     LogSetup, ReadyLines       open the log, and write the lines that tools wait for
///     DataDirectoryChecks        finds a misplaced log, and for --check what would end a start
///     Etcd3DataDirectory         refuses or warns if an etcd 3 left v3 keys or v3 users
///     StartProbe                 ends a start that cannot tell whether a file exists
///     StartupReservation,        take the locks and the ports before anything is written
///     ReservedPorts
///     DescriptorLimit,           share the file descriptors among the log, peers and clients
///     DescriptorReserve
///     SharedThreads              starts the threads of libraries before they are needed
///     Server                     starts and stops the parts in order
///     ProxyReason, ProxyHost,    run a proxy instead of a member
///     ProxyPlace
///     MemberStartup              starts a new member, or the member in the data dir
///     ForcedStart                passes over a --force-new-cluster that was forgotten
///     FirstMembers               finds the members of a new cluster: flags, discovery or DNS
///     ModeKeeper, ProxyMode      learn and remember which etcd this process stands in for
///     ClusterProbe               asks other members before the first start
///     RunningMember, ServerIO   run a member's `MemberDriver` on an event loop
///     Archive/                   `--wal-archive`, and the command that sends its files away
///     LiveTraffic                joins the members' figures for `kvctl top`
///     PlaceholderKeeper          creates `member/snap/db`, for which start scripts look
///     TimesFile                  keeps the times of revisions across restarts
///     OutputChecks               checks the places outside the data dir that a member writes to
///     ServerSecurity             certificates of both ports
///     StopSignals                SIGTERM, SIGINT and SIGHUP
///     ServiceManager,            report to systemd
///     ServiceReport, QuorumProbe
///     StartMemory                refuses a data dir that does not fit into the memory limit
///     MemoryWatcher              measures the memory against its limit
///     MemoryTrimmer              returns freed memory to the system
///
/// Threads: one event loop runs the engine and talks to peers. It also serves the clients, unless
/// they have threads of their own (`ServerConfiguration.clientThreadCount`). The log's writer,
/// snapshots and integrity checks have their own threads.
import Cluster
import Glibc
import Logging
import LogOutput
import Platform
import ServerSettings
import StateRecovery
import Storage
import StorageIO

package enum Daemon {
    /// Runs the server until a signal, its removal from the cluster or a fault ends it.
    package static func main() {
        StopSignals.block()
        InheritedState.resetChildSignal()
        Heap.tune(processorCount: Processors.usableCount)
        SharedThreads.configure()
        DescriptorLimit.raise()
        let arguments = commandLine()
        var machine = HostEnvironment.system { dataDirectory, walDirectory in
            StartProbe.finds { () throws(StorageError) in
                try DataDirectory.findsWAL(
                    dataDirectory, storage: PosixStorage(), walPath: walDirectory)
            }
        }
        machine.image = ImageLayout.enter(arguments: arguments, environment: environment())
        machine.resolve = { NameWait().lookUp([$0]).addresses[$0] }
        let result = Configuration.read(
            arguments: arguments, environment: environment(), machine: machine)
        switch result {
        case .exit(let report): end(report)
        case .run(let configuration):
            if !configuration.isCheckOnly, canBeReadAgain(configuration) {
                Heap.restartWithThreadCaches(memoryLimit: configuration.memoryLimit)
            }
            InheritedState.probePriorities()
            if configuration.isCheckOnly { StopSignals.unblock() }
            machine.resolve = NameWait(isPatient: !configuration.isCheckOnly).address
            InheritedState.withUsualStacks { run(configuration, machine) }
        }
    }

    /// A start without its flags would serve an empty store to all callers, so it ends instead.
    private static func commandLine() -> [String] {
        guard CommandLine.arguments.isEmpty else { return Array(CommandLine.arguments.dropFirst()) }
        LogSink.standardError.write("kvd cannot read its command line. Mount /proc", level: .error)
        exit(1)
    }

    /// A configuration file that is a pipe cannot.
    private static func canBeReadAgain(_ configuration: ServerConfiguration) -> Bool {
        guard let path = configuration.configurationFile else { return true }
        return (try? PosixStorage().kind(of: path)) == .file
    }

    private static func run(_ asked: ServerConfiguration, _ machine: HostEnvironment) -> Never {
        var configuration = asked
        let started = ShutdownHandle()
        if !configuration.isCheckOnly { StopSignals.watch { started.stop(by: $0) } }
        let logProblems = LogSetup.start(configuration)
        let log = Logger(label: "etcdmain")
        var notes: [ConfigurationNote] = []
        let reason = ProxyReason.find(&configuration, machine, &notes)
        if reason == nil {
            ModeKeeper.recall(&configuration, machine)
        } else {
            ProxyMode.recall(&configuration)
        }
        write(configuration.isCheckOnly ? configuration.notes : configuration.startNotes)
        write(notes)
        let etcd3 = reason == nil ? Etcd3DataDirectory(configuration) : nil
        var findings = configuration.findings(machine)
        findings.add(logProblems)
        findings.add(MemoryWatcher.unwatchedLimits)
        let threadCount = configuration.clientThreadCount(processorCount: Processors.usableCount)
        findings.add(DescriptorLimit.findings(clientThreadCount: reason == nil ? threadCount : 0))
        findings.add(DataDirectoryChecks(configuration, isProxy: reason != nil).findings)
        if reason == nil { findings.add(OutputChecks(configuration).findings) }
        var reservation: StartupReservation?
        if findings.faults.isEmpty, !configuration.isCheckOnly {
            reservation = reserve(configuration, isProxy: reason != nil)
            configuration.dropURLs(reservation?.ports.closedURLs ?? [], machine)
        }
        // The reservation has waited for an etcd that is ending.
        if let etcd3 { findings.add(etcd3.findings) }
        if reason == nil, let cause = Etcd3DataDirectory.reasonToCloseV2(configuration) {
            configuration.servesV2 = false
            configuration.mode.start.databaseHasAuth = cause.isCertain
            log.notice("the v2 API is off, as \(cause.text); --enable-v2 enables it")
        }
        // A start that will fail only checks the certificates and makes none.
        var checked = configuration
        checked.isCheckOnly = reservation == nil || !findings.faults.isEmpty
        let security = ServerSecurity.load(checked, machine, &findings)
        // The reason for an end is the last line, where people look for it.
        write(findings.warnings)
        write(findings.faults.flatMap(\.notes), isEnding: true)
        guard findings.faults.isEmpty else { exit(1) }
        if configuration.isCheckOnly {
            print("kvd would start with these flags and variables: nothing is wrong with them")
            exit(0)
        }
        guard let reservation else { exit(1) }
        write(configuration.tlsNotes)
        // The log has taken its first lines, so a stop can be logged from here on.
        started.set { StopSignals.die(by: $0) }
        var hangup: (@Sendable () -> Void)?
        if security.isUsed, !StopSignals.isHangupOfTerminal { hangup = { security.reload() } }
        StopSignals.watchHangup(log: log, hangup)
        let end: Server.End
        do throws(StartError) {
            end = try serve(reservation, configuration, reason, security, started)
        } catch {
            write(error.notes, isEnding: true)
            exit(1)
        }
        LogOutput.flush()
        switch end {
        case .signal(let signal): StopSignals.die(by: signal)
        case .removed: exit(0)
        case .failed, .leftToEtcd: exit(1)
        }
    }

    private static func reserve(
        _ configuration: ServerConfiguration, isProxy: Bool
    ) -> StartupReservation {
        do throws(StartError) {
            return try StartupReservation.take(configuration, isProxy: isProxy)
        } catch {
            write(error.notes, isEnding: true)
            exit(1)
        }
    }

    /// Starts a member or a proxy, and waits for its end.
    private static func serve(
        _ reservation: StartupReservation, _ configuration: ServerConfiguration,
        _ reason: ProxyReason?,
        _ security: ServerSecurity, _ started: ShutdownHandle
    ) throws(StartError) -> Server.End {
        let manager = ServiceManager(environment: environment())
        guard let directory = reservation.directory else {
            return try serveProxy(
                reservation, configuration, reason ?? .asked, security, manager, started)
        }
        do throws(StartError) {
            let server = try Server.start(
                reservation, directory, configuration, security, manager)
            started.set { server.stop(.signal($0)) }
            let end = server.waitForEnd()
            if case .signal = end {
                RunNote(configuration.dataDirectory, storage: PosixStorage()).noteStop()
            }
            return end
        } catch {
            guard let peers = error.fallback else { throw error }
            write(error.notes)
            var proxy = configuration
            proxy.proxy.mode = .on
            try security.admitCallers(as: proxy)
            return try serveProxy(
                reservation.becomingProxy(configuration), proxy, .clusterFull(peers),
                security, manager, started)
        }
    }

    private static func serveProxy(
        _ reservation: StartupReservation, _ configuration: ServerConfiguration,
        _ reason: ProxyReason,
        _ security: ServerSecurity, _ manager: ServiceManager?, _ started: ShutdownHandle
    ) throws(StartError) -> Server.End {
        let proxy = try ProxyHost.start(
            reservation, configuration, reason, security, manager)
        started.set { proxy.stop(.signal($0)) }
        return proxy.waitForEnd()
    }

    private static func end(_ report: ExitReport) -> Never {
        StopSignals.unblock()
        print(report.standardOutput, terminator: "")
        for line in report.standardErrorLines {
            LogSink.standardError.write(line, level: .error)
        }
        if !report.notes.isEmpty {
            LogOutput.bootstrap()
            write(report.notes)
        }
        exit(report.code)
    }

    /// - Parameter isEnding: the notes say why the start fails, so no log level may hide them.
    static func write(_ notes: [ConfigurationNote], isEnding: Bool = false) {
        for note in notes {
            var log = Logger(label: note.package)
            if isEnding || note.isAlwaysLogged { log.logLevel = .info }
            log.log(level: note.level.logLevel, "\(note.text)")
        }
    }

    private static func environment() -> [String: String] {
        var result: [String: String] = [:]
        var cursor = environ
        while let entry = cursor.pointee {
            let text = String(cString: entry)
            if let equals = text.firstIndex(of: "=") {
                result[String(text[..<equals])] = String(text[text.index(after: equals)...])
            }
            cursor += 1
        }
        return result
    }
}

extension ConfigurationNote.Level {
    var logLevel: Logger.Level {
        switch self {
        case .critical: .critical
        case .error: .error
        case .warning: .warning
        case .notice: .notice
        case .info: .info
        }
    }
}
