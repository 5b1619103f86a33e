import Addresses
import Cluster
import Logging
import NIOCore
import PeerTransport
import RaftModel
import ServerSettings
import StateRecovery
import StorageIO

/// Whether a member's cluster has taken the place of an etcd 3. All members must agree on that, or
/// the same flags let callers into one member that the others keep out.
///
///     etcd's database in the data dir ─┐                  ┌─▶ `followEtcd3`, at every start
///     a restore from etcd 3's data ────┼─▶ Etcd3Origin ───┤
///     another member says so ──────────┘                  └─▶ this member says so
enum ClusterOrigin {
    private static func note(_ configuration: ServerConfiguration) -> Etcd3Origin<PosixStorage> {
        Etcd3Origin(configuration.dataDirectory, storage: PosixStorage())
    }

    static func isEtcd3(_ configuration: ServerConfiguration) -> Bool {
        note(configuration).isNoted
    }

    /// Follows the signs in the data dir. Changes no file.
    static func recall(_ configuration: inout ServerConfiguration) {
        if let sign = Etcd3DataDirectory.sign(in: configuration.dataDirectory) {
            configuration.followEtcd3(sign: sign)
        } else if isEtcd3(configuration) {
            configuration.followEtcd3(sign: note(configuration).path, isInherited: true)
        }
    }

    /// Notes the origin if the data dir or another member shows it, and secures the ports
    /// accordingly. Returns the configuration with it. Blocks, and must come before the ports are
    /// served.
    ///
    /// - Parameter hosts: the members of the cluster, if this one joins it.
    static func learn(
        _ configuration: ServerConfiguration, _ security: ServerSecurity,
        cluster: ClusterID, hosts: [Member], on loop: any EventLoop
    ) throws(StartError) -> ServerConfiguration {
        guard !isEtcd3(configuration) else { return configuration }
        let isOwn = Etcd3DataDirectory.sign(in: configuration.dataDirectory) != nil
        let client = PeerClient(eventLoop: loop, security: security.transport)
        guard isOwn || ask(client, configuration, cluster, hosts) else { return configuration }
        try StartError.catching { () throws(StorageError) in
            try note(configuration).note()
        }
        guard configuration.etcd3Sign == nil else { return configuration }
        var learnt = configuration
        recall(&learnt)
        try security.admitCallers(as: learnt)
        Logger(label: "etcdmain").notice(
            "the other members have taken the place of an etcd 3, so its rules for callers apply")
        Daemon.write(learnt.trustedCANotes)
        return learnt
    }

    /// A member that joined while the others could not tell asks again at each start, if its ports
    /// depend on the answer.
    private static func ask(
        _ client: PeerClient, _ configuration: ServerConfiguration, _ cluster: ClusterID,
        _ hosts: [Member]
    ) -> Bool {
        let matters = configuration.dependsOnEtcd3Sign
        var urls = hosts.compactMap(Peer.init).flatMap(\.urls)
        if hosts.isEmpty, matters, configuration.initialClusterState == .existing {
            urls = configuration.initialCluster.members.filter { $0.name != configuration.name }
                .flatMap(\.urls)
        }
        let timeout = TimeAmount.seconds(matters && !hosts.isEmpty ? 10 : 1)
        return urls.map { client.isFormerEtcd3(cluster, at: $0, timeout: timeout) }
            .contains { (try? $0.wait()) == true }
    }
}
