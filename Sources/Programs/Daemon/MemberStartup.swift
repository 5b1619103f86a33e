import Cluster
import Glibc
import Logging
import MemberDriver
import Platform
import RaftModel
import ServerSettings
import StateRecovery
import Storage
import StorageIO

/// Starts the member in a data dir, or a new one with the help of flags, discovery and other
/// members.
///
/// Blocks, so it runs before the event loop is used.
struct MemberStartup {
    struct Result {
        let start: MemberStart<PosixStorage>
        let hosts: [Member]
        let mode: EtcdMode
    }

    private var configuration: ServerConfiguration
    private let directory: DataDirectory<PosixStorage>
    private let inquiry: ClusterProbe
    /// The members of the running cluster that this one joins. They may connect before its log
    /// names them. Empty for a member with a log.
    private var hosts: [Member] = []

    /// Makes a new member if the data dir has none.
    ///
    /// - Parameter inquiry: asks other members for a new one.
    static func run(
        _ reservation: DataDirectoryReservation<PosixStorage>,
        _ configuration: ServerConfiguration, _ inquiry: ClusterProbe
    ) throws(StartError) -> Result {
        let memory = StartMemory(configuration)
        try memory.checkBeforeChanges()
        do { return try start(reservation, configuration, inquiry) } catch {
            throw error.isMemoryShortage ? StartError("etcdmain", memory.refusal) : error
        }
    }

    private static func start(
        _ reservation: DataDirectoryReservation<PosixStorage>,
        _ configuration: ServerConfiguration, _ inquiry: ClusterProbe
    ) throws(StartError) -> Result {
        var etcd: EtcdRelease?
        if let etcd3 = Etcd3DataDirectory(configuration), !configuration.forcesNewCluster,
            etcd3.isUntouched || etcd3.isNewlyRestored
        {
            etcd = try inquiry.runningEtcd3(among: etcd3.peers())
            // A trial would read the earlier member's files, which `MixedFiles` drops.
            if let etcd, etcd3.isUntouched {
                try ImportCheck.run(StartMemory(configuration), as: etcd, inquiry.client)
            }
        }
        let directory = try StartError.catching { () throws(DataDirectoryError) in
            try reservation.open()
        }
        try describe(directory, configuration)
        var options = configuration.recoveryOptions
        options.logWrittenAt = DiskUsage.lastChange(in: directory.walPath)
        options.rejoins = configuration.rejoins
        try StartError.catching { () throws(RecoveryError) in
            try MixedFiles(directory, options).settle()
        }
        if let etcd { try note(etcd, in: directory) }
        let forced = ForcedStart(configuration)
        options.forcesNewCluster = try forced.takesEffect(in: directory, asking: inquiry.client)
        var startup = MemberStartup(
            configuration: configuration, directory: directory, inquiry: inquiry)
        let start = try MemberStart.run(directory, options, &startup)
        try StartError.catching { () throws(StorageError) in
            // The others are removed by now, and only a running member passes on its new history.
            do throws(StorageError) { try forced.remember() } catch {
                guard error.isOutOfSpace else { throw error }
            }
        }
        RunNote(directory.path, storage: directory.storage).advance()
        if !start.isRejoining, !isSameDirectory(directory.walPath, "\(directory.memberPath)/wal") {
            MixedFiles(directory, options).setAsideCopiedRestore()
        }
        if start.log.lastIndex > 0, !start.isRejoining {
            if !start.isFounding { startup.noteDiscoveryIgnored() }
            try StartError.catching { () throws(StorageError) in
                try directory.removeRegistrationRecord()
            }
        }
        return Result(start: start, hosts: startup.hosts, mode: startup.configuration.mode)
    }

    /// A link or a mount can give one directory two paths.
    private static func isSameDirectory(_ one: String, _ other: String) -> Bool {
        var (first, second) = (stat(), stat())
        return stat(one, &first) == 0 && stat(other, &second) == 0
            && (first.st_dev, first.st_ino) == (second.st_dev, second.st_ino)
    }

    /// The recovery reads the note, and then applies the log by that release's rules.
    private static func note(
        _ etcd: EtcdRelease, in directory: DataDirectory<PosixStorage>
    ) throws(StartError) {
        try StartError.catching { () throws(StorageError) in
            try SharedLogFile(in: directory.memberPath, storage: directory.storage).save(etcd)
        }
    }

    private static func describe(
        _ directory: DataDirectory<PosixStorage>, _ configuration: ServerConfiguration
    ) throws(StartError) {
        let (isRestart, unknown) = try StartError.catching { () throws(DataDirectoryError) in
            (try directory.hasWAL(), try directory.unknownNames())
        }
        for name in unknown {
            Logger(label: "etcdmain").warning(
                """
                found invalid file/dir \(name) under data dir \(configuration.dataDirectory) \
                (Ignore this if you are upgrading etcd)
                """)
        }
        guard isRestart else { return }
        Logger(label: "etcdmain").notice(
            "the server is already initialized as member before, starting as etcd member...")
        Daemon.write(configuration.memberNotes(isFirstStart: false))
    }

    private func noteDiscoveryIgnored() {
        guard configuration.discoveryURL != nil else { return }
        Logger(label: "etcdmain").warning(
            """
            discovery token ignored since a cluster has already been initialized. Valid log found \
            at "\(directory.walPath)"
            """)
    }

    // MARK: First members

    /// Discovery and DNS add the members that the flags do not name.
    private mutating func findMembers() throws(StartError) {
        switch try FirstMembers.find(configuration, directory) {
        case .member(let found): configuration = found
        case .proxy(let cluster):
            guard let cluster, !cluster.isEmpty else {
                throw StartError(
                    "etcdmain",
                    """
                    the members of the full cluster cannot be read from the discovery service, so \
                    the proxy has no endpoints. Use a token with a free slot
                    """)
            }
            throw StartError(proxyOf: cluster.urls)
        }
    }

    private func checkFlags() throws(StartError) {
        let resolve = try FirstMembers.nameWait(configuration).address
        let faults = configuration.bootstrapCheck.faults(resolve: resolve)
        guard faults.isEmpty else {
            throw StartError(notes: configuration.notes(for: faults))
        }
    }

    /// Returns the members of `--initial-cluster` and this member's identity.
    private func foundingMembers() throws(StartError) -> (WALMetadata, [Member]) {
        try checkFlags()
        let members = configuration.initialCluster.makeMembers(token: configuration.clusterToken)
        guard let own = members.first(where: { $0.name == configuration.name }) else {
            preconditionFailure("checked: \(configuration.name) is in the initial cluster")
        }
        let cluster = ClusterID(members: members.map(\.id))
        return (WALMetadata(memberID: own.id, clusterID: cluster), members)
    }
}

extension MemberStartup: MemberOrigin {
    mutating func newMember() throws(StartError) -> NewMember {
        try findMembers()
        try StartError.catching(
            SharedLogFile(in: directory.memberPath, storage: directory.storage).remove)
        let isJoining = configuration.initialClusterState == .existing
        let identity: WALMetadata
        var told: EtcdMode.Record?
        if isJoining {
            try checkFlags()
            let found = try inquiry.runningCluster(configuration)
            (identity, hosts, told) = (found.own, found.hosts, found.mode)
            if var etcd = found.etcd {
                // The first leader tells its rules before it sends an entry.
                etcd.isExact = false
                try Self.note(etcd, in: directory)
            }
        } else {
            let members: [Member]
            (identity, members) = try foundingMembers()
            try inquiry.checkNotBootstrapped(identity.memberID, members)
        }
        try ModeKeeper.begin(&configuration, joining: told)
        Daemon.write(configuration.memberNotes(isFirstStart: true))
        return NewMember(identity, isJoining: isJoining)
    }

    mutating func firstMembers(of found: WALMetadata) throws(StartError) -> [Member] {
        try findMembers()
        let (identity, members) = try foundingMembers()
        guard identity == found else {
            throw StartError(
                "etcdmain",
                """
                data dir \(configuration.dataDirectory) holds the unfinished first start of member \
                \(found.memberID) of cluster \(found.clusterID), but the flags now specify member \
                \(identity.memberID) of cluster \(identity.clusterID). Nothing was ever written \
                there: remove it and start again, or go back to the flags of that start
                """)
        }
        return members
    }

    static func failure(_ error: RecoveryError) -> StartError { StartError(error) }
}
