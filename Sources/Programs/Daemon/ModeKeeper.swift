import Addresses
import Cluster
import Logging
import MemberDriver
import NIOCore
import PeerTransport
import RaftModel
import ServerSettings
import StateRecovery
import Storage
import StorageIO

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
            mode.record = StartProbe.record(in: file(configuration))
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
    ) throws(StartError) -> ServerConfiguration {
        var configuration = secured
        configuration.mode = startup.mode
        if configuration.trustsAuthority, !configuration.mode.followsEtcd3,
            isFormerEtcd3(startup, configuration, client)
        {
            configuration.mode.record.rules = .formerEtcd3
        }
        if startup.start.usesV3 { configuration.mode.record.hasV3 = true }
        let record = configuration.mode.settled(trustsAuthority: configuration.trustsAuthority)
        // A member must start on a full volume, to free it.
        do { try file(configuration).save(record) } catch {
            log.warning("the mode could not be saved for the next start: \(error)")
        }
        configuration.mode.record = record
        let mode = configuration.mode
        log.info("mode: \(mode.summaryOfVersion(usesV3: startup.start.usesV3))")
        log.info("mode: \(mode.summaryOfAccess)")
        if mode.followsEtcd3 != secured.mode.followsEtcd3 {
            try security.admitCallers(as: configuration)
            Daemon.write(configuration.trustedCANotes)
        }
        return configuration
    }

    /// A member that joined while the others were too old to tell asks again at each start.
    private static func isFormerEtcd3(
        _ startup: MemberStartup.Result, _ configuration: ServerConfiguration, _ client: PeerClient
    ) -> Bool {
        var urls = startup.hosts.compactMap(Peer.init).flatMap(\.urls)
        if urls.isEmpty, configuration.initialClusterState == .existing {
            urls = configuration.initialCluster.members.filter { $0.name != configuration.name }
                .flatMap(\.urls)
        }
        let timeout = TimeAmount.seconds(startup.hosts.isEmpty ? 1 : 10)
        return urls.map { client.fetchMembers(from: [$0], timeout: timeout) }.contains {
            guard let listing = try? $0.wait() else { return false }
            return listing.cluster == startup.start.identity.clusterID
                && listing.mode?.rules == .formerEtcd3
        }
    }
}
