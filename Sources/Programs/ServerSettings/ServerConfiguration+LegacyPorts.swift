package import Addresses
internal import Cluster

/// The default ports 4001 and 7001. etcd 3 lacks them, so other programs on its host may have them.
extension ServerConfiguration {
    /// Returns the URLs of these ports that only a default names.
    static func legacyURLs(_ values: FlagValues) -> [EndpointURL] {
        func isDefault(_ flag: String) -> Bool {
            !values.isSet(flag) && values.text(flag) == FlagValues.defaults.text(flag)
        }
        let clients = isDefault("advertise-client-urls") ? [] : values.advertiseClientUrls
        let peers = isDefault("initial-advertise-peer-urls") ? [] : values.initialAdvertisePeerUrls
        return [
            (4001, "listen-client-urls", values.listenClientUrls, clients),
            (7001, "listen-peer-urls", values.listenPeerUrls, peers),
        ].flatMap { port, flag, urls, advertised -> [EndpointURL] in
            guard isDefault(flag), !advertised.contains(where: { $0.port == port }) else {
                return []
            }
            return urls.filter { $0.port == port }
        }
    }

    /// The URLs without which the start continues.
    package var optionalURLs: (peer: EndpointURL?, client: EndpointURL?) {
        let urls = mode.replacesEtcd3 ? ports.legacyURLs : []
        return (urls.first { $0.port == 7001 }, urls.first { $0.port == 4001 })
    }

    /// Stops advertising optional URLs that could not be bound, as they lead to another program.
    package mutating func dropURLs(_ closed: [EndpointURL], _ machine: HostEnvironment) {
        guard !closed.isEmpty else { return }
        func open(_ urls: [EndpointURL]) -> [EndpointURL] { urls.filter { !closed.contains($0) } }
        if ports.grpcURLs.isEmpty, let url = optionalURLs.client, closed.contains(url) {
            listenClientURLs.removeAll { $0 == url }
        }
        if !setFlags.contains("advertise-client-urls") {
            advertisedClientURLs = open(advertisedClientURLs)
        }
        // Peer URLs are part of a member's identity.
        guard !machine.holdsMember(dataDirectory, walDirectory), proxy.mode == .off,
            setFlags.isDisjoint(with: ["initial-cluster", "initial-advertise-peer-urls"]),
            case .cluster = bootstrap
        else { return }
        advertisedPeerURLs = open(advertisedPeerURLs)
        bootstrap = .cluster(
            InitialCluster([InitialCluster.Named(name: name, urls: advertisedPeerURLs)]))
    }
}
