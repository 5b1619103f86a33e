import Addresses
import ServerSettings
import Storage
import StorageIO

/// Why this process is a proxy.
enum ProxyReason: Sendable {
    /// `--proxy`
    case asked
    /// With `--discovery-fallback proxy`, the cluster with these peer URLs was full.
    case clusterFull([EndpointURL])
    /// The data dir is a proxy's. As in etcd, it overrides the flags.
    case dataDirectory

    /// Returns why a proxy is started, or nil if it is a member. Updates `configuration`.
    ///
    /// The data dir overrides `--proxy`: if it is a member's, the member is started, because its
    /// cluster would otherwise miss a vote.
    static func find(
        _ configuration: inout ServerConfiguration, _ machine: HostEnvironment,
        _ notes: inout [ConfigurationNote]
    ) -> ProxyReason? {
        let path = configuration.dataDirectory
        let isAsked = configuration.proxy.mode != .off
        switch try? DataDirectoryKind.inspect(path, storage: PosixStorage()) {
        case .member? where isAsked && machine.holdsMember(path, configuration.walDirectory):
            configuration.proxy.mode = .off
            notes.append(
                ConfigurationNote(
                    .warning, "etcdmain",
                    """
                    --proxy HAS NO EFFECT: a cluster member exists in \(path), and is started, as \
                    in etcd. To run a proxy instead, remove the member from the cluster (DELETE \
                    /v2/members/ID), and start with an empty --data-dir
                    """))
            return nil
        case .proxy? where !isAsked && configuration.discoveryService == nil:
            configuration.proxy.mode = .on
            return .dataDirectory
        default: return isAsked ? .asked : nil
        }
    }

    /// Returns a warning if no flag asked for the proxy.
    func warning(_ configuration: ServerConfiguration) -> String? {
        let reason: String
        let wayOut: String
        switch self {
        case .asked: return nil
        case .clusterFull:
            reason = "the cluster found through --discovery was full"
            wayOut = "; to exit with an error instead, set --discovery-fallback exit"
        case .dataDirectory:
            reason =
                "it was a proxy before, according to \(configuration.dataDirectory)/proxy, which "
                + "overrides the flags, as in etcd"
            wayOut = "; to suppress this message, set --proxy on"
        }
        return """
            THIS PROCESS IS A PROXY, NOT A MEMBER: \(reason). It keeps no data and has no vote, \
            and forwards all requests to the members. To be a member, add this machine to the \
            running cluster (POST /v2/members) and start with an empty --data-dir\(wayOut)
            """
    }
}
