import Addresses
import Cluster
import Logging
import NIOCore
import NIOPosix
import PeerTransport
import ServerSettings
import StateRecovery
import StorageIO

/// Keeps a proxy's `EtcdMode`. In front of a former etcd 3 it follows that one's rules, or it would
/// carry callers without a certificate to members that keep them out.
///
/// Flags of the members do not count: a proxy may be meant to let such callers in.
struct ProxyMode: Sendable {
    private static let (timeout, pause) = (TimeAmount.seconds(2), TimeAmount.seconds(1))
    private static let longPause = TimeAmount.seconds(30)

    private let configuration: ServerConfiguration
    private let security: ServerSecurity
    private let client: PeerClient
    private let urls: [EndpointURL]
    private let loop: any EventLoop
    private var log: Logger { Logger(label: "etcdmain") }

    private static func file(_ configuration: ServerConfiguration) -> ModeFile<PosixStorage> {
        ModeFile(in: "\(configuration.dataDirectory)/proxy", storage: PosixStorage())
    }

    /// Changes no file.
    static func recall(_ configuration: inout ServerConfiguration) {
        let recalled = file(configuration).recalled
        (configuration.mode.record, configuration.mode.isRecordGuessed) = recalled
        configuration.mode.record.hasV3 = true
    }

    init(
        _ configuration: ServerConfiguration, _ security: ServerSecurity, members: [EndpointURL],
        on loop: any EventLoop
    ) {
        (self.configuration, self.security) = (configuration, security)
        (urls, self.loop) = (members, loop)
        client = PeerClient(eventLoop: loop, security: security.callsOfProxy())
    }

    /// Blocks, and must come before the ports are served.
    func settle() throws(StartError) {
        guard configuration.mayAdmitCallersWithoutCertificate else { return try apply(nil) }
        if let answer = try? ask().wait(), let rules = answer.rules {
            try apply(rules)
            if !answer.isFinal { askAgain(hasRules: true) }
            return
        }
        if configuration.mode.record.rules == .undecided {
            log.warning("proxy: clients need a certificate until a member has reported its mode")
            var strict = configuration
            strict.mode.record.rules = .etcd3
            try security.admitCallers(as: strict)
        }
        askAgain(hasRules: false)
    }

    /// Asks all members, because some may not know the cluster's past. `rules` is nil if none has
    /// told more than a guess.
    private func ask() -> EventLoopFuture<(rules: EtcdMode.Rules?, isFinal: Bool)> {
        let listings = urls.map { client.fetchMembers(from: [$0], timeout: Self.timeout) }
        return EventLoopFuture.whenAllComplete(listings, on: loop).map { results in
            let told = results.compactMap { try? $0.get() }.filter { !$0.guessesMode }
                .map { $0.mode?.record?.rules ?? .undecided }
            return (told.max(), told.count == results.count || told.contains(.formerEtcd3))
        }
    }

    /// - Parameter hasRules: some members have answered, and only the others can change that.
    private func askAgain(hasRules: Bool) {
        // The loop cancels its tasks when the proxy stops.
        let answer = loop.flatScheduleTask(in: hasRules ? Self.longPause : Self.pause, ask)
        answer.futureResult.whenSuccess { rules, isFinal in
            guard let rules, !hasRules || isFinal else { return askAgain(hasRules: hasRules) }
            NIOThreadPool.singleton.submit { _ in
                do throws(StartError) {
                    try apply(rules)
                    if !isFinal { askAgain(hasRules: true) }
                } catch {
                    Daemon.write(error.notes)
                    askAgain(hasRules: hasRules)
                }
            }
        }
    }

    /// Blocks.
    private func apply(_ told: EtcdMode.Rules?) throws(StartError) {
        var settled = configuration
        if told == .formerEtcd3 { settled.mode.record.rules = .formerEtcd3 }
        settled.mode.record = settled.mode.settled(trustsAuthority: settled.trustsAuthority)
        if configuration.mayAdmitCallersWithoutCertificate {
            try security.admitCallers(as: settled)
        }
        ModeKeeper.save(settled.mode.record, of: settled.mode, in: Self.file(configuration))
        log.info("mode: \(settled.mode.summaryOfAccess)")
    }
}
