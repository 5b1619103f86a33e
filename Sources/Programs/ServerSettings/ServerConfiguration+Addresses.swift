internal import Addresses
internal import Cluster

/// Warns about advertised URLs that other machines cannot use to reach this member.
///
///                             one member        several members
///     http://:2380            warning           warning; for peers, with discovery or DNS, a fault
///     http://0.0.0.0:2380     fine              warning: each machine would connect to itself
///     http://127.0.0.1:2380   fine              warning, unless all members are on one machine
///
/// These are only warnings because such clusters can work: a member that others cannot call
/// connects to them itself, and many clients use only the member on their own machine. With
/// discovery it is a fault, because identically configured machines would register the same URL and
/// use up the token. Peer URLs are not checked if the data dir already holds a member.
extension ServerConfiguration {
    func addressFindings(isFirstStart: Bool, doubtful: Set<String>) -> ConfigurationProblems {
        var findings = ConfigurationProblems()
        if isFirstStart, !doubtful.contains(Advertised.peer.flag) {
            findings.add(check(.peer, advertisedPeerURLs))
        }
        if !doubtful.contains(Advertised.client.flag) {
            findings.add(check(.client, advertisedClientURLs))
        }
        if isFirstStart, !doubtful.contains("initial-cluster") {
            findings.add(checkOthers())
        }
        return findings
    }

    private enum Advertised {
        case peer
        case client

        var flag: String {
            self == .peer ? "initial-advertise-peer-urls" : "advertise-client-urls"
        }

        /// The address variables usually used in this flag, the most common one first.
        var variables: [String] {
            let names = ["COREOS_PRIVATE_IPV4", "COREOS_PUBLIC_IPV4"]
            return self == .peer ? names : names.reversed()
        }
    }

    private enum Problem {
        case noHost
        case everyAddress
        case ownMachine

        var text: String {
            switch self {
            case .noHost: "has no host"
            case .everyAddress: "leads every other machine to itself"
            case .ownMachine: "leads every other machine to itself, and the members are on several"
            }
        }
    }

    private func problem(_ url: EndpointURL) -> Problem? {
        if url.isUnixSocket { return nil }
        if url.host.isEmpty { return .noHost }
        guard initialCluster.members.count > 1, !areAllOnThisMachine else { return nil }
        if url.isUnspecifiedHost { return .everyAddress }
        return url.isLoopbackHost ? .ownMachine : nil
    }

    /// Whether all members have loopback or wildcard addresses, as in a local test cluster.
    package var areAllOnThisMachine: Bool {
        initialCluster.urls.allSatisfy { $0.isLoopbackHost || $0.isUnspecifiedHost }
    }

    private var isDiscovering: Bool {
        if case .cluster = bootstrap { false } else { true }
    }

    private func check(_ kind: Advertised, _ urls: [EndpointURL]) -> ConfigurationProblems {
        var findings = ConfigurationProblems()
        let bad = urls.compactMap { url in problem(url).map { (url, $0) } }
        guard let first = bad.first else { return findings }
        let corrected = urls.map { url in
            problem(url) == nil
                ? "\(url)" : "\(url.scheme)://\(exampleAddress):\(url.portText)"
        }
        var seen: Set<String> = []
        let line = line(
            kind.flag, corrected.filter { seen.insert($0).inserted }.joined(separator: ","))
        let text = "\(spelling(kind.flag)): \(first.0) \(first.1.text)"
        let advice = hint(kind, first.0, first.1) + "Set \(line)"
        if kind == .peer, first.1 == .noHost, isDiscovering {
            findings.faults = [ConfigurationError(.check, text, advice: advice)]
        } else if setFlags.contains(kind.flag) || kind == .client {
            // The default peer URLs are those of this machine. `BootstrapCheck` covers them.
            findings.warnings = [ConfigurationNote(.warning, "\(text). \(advice)")]
        }
        return findings
    }

    /// Explains a missing host if an empty cloud-config variable probably caused it.
    private func hint(_ kind: Advertised, _ url: EndpointURL, _ problem: Problem) -> String {
        let empty = kind.variables.filter(emptyAddressVariables.contains)
        guard problem == .noHost, let variable = empty.first,
            let name = AddressPlaceholders.variables.first(where: { $0.value == variable })?.key
        else { return "" }
        let template = "\(url.scheme)://$\(name):\(url.portText)"
        return
            "\(empty.joined(separator: " and ")) \(empty.count > 1 ? "have" : "has") no value, "
            + "neither in /etc/environment nor in the environment: cloud-config makes \(url) of "
            + "\(template) then. Write \(variable)=\(exampleAddress) in /etc/environment. "
    }

    /// Checks the other members' URLs in `--initial-cluster`.
    private func checkOthers() -> ConfigurationProblems {
        var findings = ConfigurationProblems()
        guard case .cluster(let cluster) = bootstrap else { return findings }
        for member in cluster.members where member.name != name {
            for url in member.urls {
                guard let problem = problem(url) else { continue }
                let text = "\(spelling("initial-cluster")): \(member.name)=\(url) \(problem.text)"
                let host = "ADDRESS-OF-\(member.name)"
                let advice =
                    "Write \(member.name)=\(url.scheme)://\(host):\(url.portText) there"
                findings.warnings.append(ConfigurationNote(.warning, "\(text). \(advice)"))
            }
        }
        return findings
    }
}
