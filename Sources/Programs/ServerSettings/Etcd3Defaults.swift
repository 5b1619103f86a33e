/// Fills in the URLs that etcd 3 derives from other settings, where etcd 2.3 refuses to start.
///
/// A configuration file also selects the default ports of etcd 3, which has no 4001 and 7001.
enum Etcd3Defaults {
    private static let clientURL = "http://localhost:2379"
    private static let peerURL = "http://localhost:2380"
    private static let advertisedPeers = "initial-advertise-peer-urls"

    static func add(to values: inout FlagValues, _ addresses: AddressPlaceholders) {
        guard values.role == .member else { return }
        let hasFile = values.filePlaces != nil
        if hasFile { addDefaultsOfFile(to: &values, addresses) }
        guard values.proxy == .off else { return }
        if values.isSet("initial-cluster") {
            addAdvertisedPeerURL(to: &values, addresses)
        } else if hasFile || (values.isSet(advertisedPeers) && values.isSet("name")) {
            addClusterOfOne(to: &values)
        }
    }

    private static func addDefaultsOfFile(
        to values: inout FlagValues, _ addresses: AddressPlaceholders
    ) {
        for (flag, url) in [
            ("listen-client-urls", clientURL), ("listen-peer-urls", peerURL),
            (advertisedPeers, peerURL),
        ] where !values.isSet(flag) {
            values.set(flag, to: url, by: .derived(from: "config-file"))
        }
        // etcd's sample file advertises localhost, and etcd replaces that for a wildcard address.
        let listening = clientURLs(values)
        let isSample = values.text("advertise-client-urls") == clientURL
        if !values.isSet("advertise-client-urls") || (isSample && listening.contains("//0.0.0.0:"))
        {
            let urls = reachable(listening, addresses)
            values.set("advertise-client-urls", to: urls, by: .derived(from: "listen-client-urls"))
        }
    }

    /// Returns the URLs that serve the v2 API. Unix sockets count only if there is no other.
    private static func clientURLs(_ values: FlagValues) -> String {
        let http = values.text("listen-client-http-urls")
        let urls = (http.isEmpty ? values.text("listen-client-urls") : http).listItems
        let remote = urls.filter { !$0.hasPrefix("unix") }
        return (remote.isEmpty ? urls : remote).joined(separator: ",")
    }

    /// `--initial-cluster` may name this member by etcd 3's default URL.
    private static func addAdvertisedPeerURL(
        to values: inout FlagValues, _ addresses: AddressPlaceholders
    ) {
        let prefix = values.name + "="
        let own = values.text("initial-cluster").listItems.filter { $0.hasPrefix(prefix) }
        guard !values.isSet(advertisedPeers), own.count == 1 else { return }
        let url = String(own[0].dropFirst(prefix.count))
        let listening = values.text("listen-peer-urls")
        let isDefaultHost =
            listening.contains("//0.0.0.0:") && url == reachable(listening, addresses)
        guard url == peerURL || isDefaultHost else { return }
        values.set(advertisedPeers, to: url, by: .derived(from: "initial-cluster"))
    }

    private static func addClusterOfOne(to values: inout FlagValues) {
        guard !values.isSet("discovery"), !values.isSet("discovery-srv"),
            values.initialClusterState == .new
        else { return }
        let pairs = values.text(advertisedPeers).listItems.map { "\(values.name)=\($0)" }
        values.set(
            "initial-cluster", to: pairs.joined(separator: ","), by: .derived(from: advertisedPeers)
        )
    }

    /// Replaces wildcard hosts by the address of the default route.
    private static func reachable(_ urls: String, _ addresses: AddressPlaceholders) -> String {
        let host = "//\(addresses.interfaceAddress?.text ?? "localhost"):"
        return urls.replacing("//0.0.0.0:", with: host).replacing("//[::]:", with: host)
    }
}
