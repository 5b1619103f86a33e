package import Cluster

extension ServerConfiguration {
    /// The initial members from `--initial-cluster`. With discovery or DNS, only this member until
    /// the others are found.
    package var initialCluster: InitialCluster {
        switch bootstrap {
        case .cluster(let cluster): cluster
        case .discovery, .dns:
            discovered
                ?? InitialCluster([InitialCluster.Named(name: name, urls: advertisedPeerURLs)])
        }
    }

    /// Whether this process may run as a proxy: by `--proxy`, or because discovery finds the
    /// cluster full.
    package var mayBeProxy: Bool {
        if case .discovery = bootstrap, discoveryFallback == .proxy { return true }
        return proxy.mode != .off
    }

    /// The token in the hashes that are the initial members' ids.
    package var clusterToken: String {
        switch bootstrap {
        case .cluster, .dns: initialClusterToken
        case .discovery(let url): url
        }
    }

    /// The checks of a first start, which run if there is no log on disk.
    package var bootstrapCheck: BootstrapCheck {
        let hasDiscoveryURL =
            switch bootstrap {
            case .discovery: true
            case .cluster, .dns: false
            }
        return BootstrapCheck(
            localName: name, advertisedPeerURLs: advertisedPeerURLs, cluster: initialCluster,
            token: clusterToken, isJoining: initialClusterState == .existing,
            hasDiscoveryURL: hasDiscoveryURL)
    }

    /// Returns the log lines that report faults of a first start. The process then exits with code
    /// 1. Source of etcd's lines: `reference/cli.md` §3, "Start failures".
    package func notes(for faults: [BootstrapError]) -> [ConfigurationNote] {
        faults.flatMap(notes(for:))
    }

    private func notes(for fault: BootstrapError) -> [ConfigurationNote] {
        var notes: [ConfigurationNote] = []
        if case .advertisedDiffers = fault {
            notes.append(ConfigurationNote(.info, fault.description))
            if !setFlags.contains("initial-cluster") {
                notes.append(ConfigurationNote(.info, "forgot to set --initial-cluster flag?"))
                let hint = "if you want to use discovery service, please set --discovery flag."
                notes.append(ConfigurationNote(.info, hint))
            }
            if !setFlags.contains("initial-advertise-peer-urls") {
                let hint = "forgot to set --initial-advertise-peer-urls flag?"
                notes.append(ConfigurationNote(.info, hint))
            }
        } else {
            notes.append(ConfigurationNote(.critical, fault.description))
        }
        notes.append(ConfigurationNote(.info, fault.advice))
        return notes
    }
}
