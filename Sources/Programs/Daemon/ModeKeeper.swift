import Addresses
import Cluster
import Logging
import MemberDriver
import NIOCore
import PeerTransport
import Platform
import RaftModel
import ServerSettings
import StateRecovery
import Storage
import StorageIO
import Synchronization

/// Keeps a member's `EtcdMode` the same over restarts and in its cluster. Otherwise the same flags
/// let callers into one member that the others keep out.
///
///     recall   before anything is written: the data dir's record, and etcd's database
///     begin    before a new member's log is made: a founder's record, or its cluster's
///     settle   before the ports are served: what this start has found
enum ModeKeeper {
    private static var log: Logger { Logger(label: "etcdmain") }

    private static func file(_ configuration: ServerConfiguration) -> ModeFile<PosixStorage> {
        ModeFile(in: "\(configuration.dataDirectory)/member", storage: PosixStorage())
    }

    /// Changes no file.
    static func recall(_ configuration: inout ServerConfiguration, _ machine: HostEnvironment) {
        var mode = configuration.mode
        mode.start.database = Etcd3DataDirectory.sign(in: configuration.dataDirectory)
        if machine.holdsMember(configuration.dataDirectory, configuration.walDirectory) {
            let snap = "\(configuration.dataDirectory)/member/snap"
            let own = file(configuration).recalled
            let restored = ModeFile(in: snap, storage: PosixStorage()).recalled
            mode.record = own.record.merging(restored.record)
            mode.isRecordGuessed = own.isGuess || restored.isGuess
            if Etcd3DataDirectory(configuration)?.isUntouched == true { mode.record.hasV3 = true }
        } else {
            mode.record = EtcdMode.Record(hasV3: true)
        }
        configuration.mode = mode
    }

    /// - Parameter told: the record of the cluster that the member joins; nil for a founder.
    static func begin(
        _ configuration: inout ServerConfiguration, joining told: EtcdMode.Record?
    ) throws(StartError) {
        let record = told?.forNewMember ?? EtcdMode.Record(hasV3: true)
        configuration.mode.record = record
        let file = file(configuration)
        try StartError.catching { () throws(StorageError) in try file.save(record) }
    }

    /// Secures the ports by the final mode, and returns the configuration with it. Blocks.
    ///
    /// - Parameter secured: the configuration by which `security` was loaded.
    static func settle(
        _ startup: MemberStartup.Result, secured: ServerConfiguration, _ security: ServerSecurity,
        _ client: PeerClient
    ) throws(StartError) -> (ServerConfiguration, ToldMode) {
        var configuration = secured
        configuration.mode = startup.mode
        let isOpen = configuration.trustsAuthority && !configuration.mode.followsEtcd3
        let inquiry = ModeInquiry(startup, configuration, client)
        let answer = isOpen ? inquiry.isFormerEtcd3() : false
        if answer == true { configuration.mode.record.rules = .formerEtcd3 }
        if startup.start.usesV3 { configuration.mode.record.hasV3 = true }
        let record = configuration.mode.settled(trustsAuthority: configuration.trustsAuthority)
        save(record, of: secured.mode, in: file(configuration))
        configuration.mode.record = record
        let mode = configuration.mode
        log.info("mode: \(mode.summaryOfVersion(usesV3: startup.start.usesV3))")
        log.info("mode: \(mode.summaryOfAccess)")
        if mode.followsEtcd3 != secured.mode.followsEtcd3 {
            try security.admitCallers(as: configuration)
            Daemon.write(configuration.trustedCANotes)
        }
        let told = ToldMode(mode.report)
        if answer == nil, !mode.followsEtcd3 { askLater(inquiry, configuration, security, told) }
        return (configuration, told)
    }

    /// A member must start on a full volume, to free it.
    static func save(_ record: EtcdMode.Record, of mode: EtcdMode, in file: ModeFile<PosixStorage>)
    {
        guard !mode.isRecordGuessed else {
            return log.warning("\(file.path) could not be read, so etcd 3's rules apply for now")
        }
        do { try file.save(record) } catch {
            log.warning("the mode could not be saved for the next start: \(error)")
        }
    }

    /// Members that start together get no answer. A thread asks until it knows.
    private static func askLater(
        _ inquiry: ModeInquiry, _ configuration: ServerConfiguration, _ security: ServerSecurity,
        _ told: ToldMode
    ) {
        WorkerThread(named: "kvd-mode") {
            var (answer, seconds) = (Bool?.none, Int64(1))
            while answer == nil {
                seconds = min(2 * seconds, 60)
                MachineClock.sleep(nanoseconds: seconds * 1_000_000_000)
                answer = inquiry.isFormerEtcd3()
            }
            guard answer == true else { return }
            var strict = configuration
            strict.mode.record.rules = .formerEtcd3
            told.report.withLock { $0 = strict.mode.report }
            log.notice("mode: \(strict.mode.summaryOfAccess)")
            do throws(StartError) { try security.admitCallers(as: strict) } catch {
                Daemon.write(error.notes)
            }
            save(strict.mode.record, of: strict.mode, in: file(strict))
        }.detach()
    }
}

/// What this member tells others. It can learn more while it runs.
final class ToldMode: Sendable {
    let report: Mutex<EtcdMode.Report>

    init(_ report: EtcdMode.Report) { self.report = Mutex(report) }
}

/// A member that joined while the others were too old to tell asks again at each start.
private struct ModeInquiry: Sendable {
    private let urls: [EndpointURL]
    private let timeout: TimeAmount
    private let cluster: ClusterID
    private let client: PeerClient

    init(
        _ startup: MemberStartup.Result, _ configuration: ServerConfiguration, _ client: PeerClient
    ) {
        var urls = startup.hosts.compactMap(Peer.init).flatMap(\.urls)
        if urls.isEmpty, configuration.initialClusterState == .existing {
            urls = configuration.initialCluster.members.filter { $0.name != configuration.name }
                .flatMap(\.urls)
        }
        (self.urls, self.client, cluster) = (urls, client, startup.start.identity.clusterID)
        timeout = .seconds(startup.hosts.isEmpty ? 1 : 10)
    }

    /// Blocks. Returns nil while a peer that has not answered may know it.
    func isFormerEtcd3() -> Bool? {
        let listings = urls.map { client.fetchMembers(from: [$0], timeout: timeout) }
            .compactMap { try? $0.wait() }.filter { $0.cluster == cluster && !$0.guessesMode }
        if listings.contains(where: { $0.mode?.record?.rules == .formerEtcd3 }) { return true }
        return listings.count == urls.count ? false : nil
    }
}
