package import Addresses
package import Cluster
import NIOCore
package import NameLookup
import TextFormats

/// `--discovery-srv`: the initial members from a domain's SRV records.
///
///     _etcd-server-ssl._tcp.DOMAIN   peers by https
///     _etcd-server._tcp.DOMAIN       peers by http
///
/// With `--discovery-srv-name NAME`, the services are `_etcd-server-ssl-NAME` and
/// `_etcd-server-NAME`.
///
/// The record with one of this member's peer URLs gets this member's name. The others are numbered
/// in the order of the records. So names differ between members, but ids do not, because they are
/// hashes of URLs. A record also counts if its host has no address yet: otherwise members that
/// start at different times would form different clusters. Source: `reference/discovery.md` §4.
package struct SRVDiscovery: Sendable {
    package typealias Target = ServiceTarget

    package struct Found: Sendable {
        package var cluster: InitialCluster
        package var notes: [DiscoveryNote]
    }

    private struct Record {
        let service: String
        let scheme: String
        let target: Target
    }

    private var records: [Record] = []
    /// One for each service that has no records.
    private var failures: [DiscoveryNote] = []
    /// The timeouts. They say nothing about a service, so members may be missing.
    package private(set) var unanswered: [DNSError] = []

    private static let schemes = ["https", "http"]

    /// Asks for the records. Blocks.
    ///
    /// - Parameters:
    ///   - suffix: `--discovery-srv-name`, or empty.
    ///   - server: the DNS server, or nil for the system's.
    package init(domain: String, suffix: String, server: ResolverSettings?) {
        let system = ResolverSettings.system()
        let resolver = DNSResolver(server?.searching(as: system) ?? system)
        self.init(suffix: suffix) { resolver.targets(ofEach: $0.map { "\($0).\(domain)" }) }
    }

    init(suffix: String = "", look: (_ services: [String]) -> [Result<[Target], DNSError>]) {
        let services = ["etcd-server-ssl", "etcd-server"].map {
            suffix.isEmpty ? $0 : "\($0)-\(suffix)"
        }
        let answers = look(services.map { "_\($0)._tcp" })
        for (scheme, (service, answer)) in zip(Self.schemes, zip(services, answers)) {
            switch answer {
            case .success(let targets):
                records += targets.sorted(by: Self.comesFirst).map {
                    Record(service: service, scheme: scheme, target: $0)
                }
            case .failure(let error):
                let text = "error querying DNS SRV records for _\(service) \(error)"
                failures.append(DiscoveryNote(.warning, text))
                if error.isTimeout { unanswered.append(error) }
            }
        }
    }

    package var hosts: [String] { records.map(\.target.host) }

    /// - Parameters:
    ///   - name: this member's name, or nil for a proxy, which needs no record.
    ///   - resolve: returns a host's first address, or nil.
    package func cluster(
        name: String?, advertised: [EndpointURL], resolve: HostResolver.Resolve
    ) throws(SRVError) -> Found {
        let own = name == nil ? [] : try Self.ownAddresses(advertised, resolve)
        var notes = failures
        guard failures.count < Self.schemes.count else { throw SRVError(.noAnswer, notes: notes) }
        var pairs: [String] = []
        var othersCount = 0
        for record in records {
            let (host, port) = (record.target.host, record.target.port)
            let url = "\(record.scheme)://\(host):\(port)"
            if let name, let address = resolve(host), own.contains("\(address):\(port)") {
                pairs.append("\(name)=\(url)")
            } else {
                pairs.append("\(othersCount)=\(url)")
                othersCount += 1
            }
            if resolve(host) == nil {
                notes.append(
                    DiscoveryNote(.warning, "couldn't resolve host \(host) during SRV discovery"))
            }
            notes.append(
                DiscoveryNote(.notice, "got bootstrap from DNS for \(record.service) at \(url)"))
        }
        let text = pairs.joined(separator: ",")
        if let name, othersCount == records.count {
            throw SRVError(.selfMissing(name: name, advertised, records: text), notes: notes)
        }
        do throws(EndpointURLError) {
            return Found(cluster: try InitialCluster(text), notes: notes)
        } catch {
            throw SRVError(.badURL(error), notes: notes)
        }
    }

    private static func ownAddresses(
        _ urls: [EndpointURL], _ resolve: HostResolver.Resolve
    ) throws(SRVError) -> Set<String> {
        var result: Set<String> = []
        for url in urls {
            guard let address = resolve(url.host) else { throw SRVError(.ownHost(url), notes: []) }
            result.insert("\(address):\(url.port)")
        }
        return result
    }

    /// Sorts by priority. The other criteria only make the order deterministic.
    private static func comesFirst(_ a: Target, _ b: Target) -> Bool {
        guard a.priority == b.priority else { return a.priority < b.priority }
        guard a.weight == b.weight else { return a.weight > b.weight }
        guard a.host == b.host else { return a.host.precedesBytewise(b.host) }
        return a.port < b.port
    }
}

/// Why the SRV records yield no cluster.
package struct SRVError: Error, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        /// Both look-ups failed.
        case noAnswer
        case selfMissing(name: String, [EndpointURL], records: String)
        case ownHost(EndpointURL)
        case badURL(EndpointURLError)
    }

    package let code: Code
    /// Log lines that precede the fault.
    package let notes: [DiscoveryNote]

    init(_ code: Code, notes: [DiscoveryNote]) { (self.code, self.notes) = (code, notes) }

    package var description: String {
        switch code {
        case .noAnswer: "SRV discovery failed: too many errors querying DNS SRV records"
        case .selfMissing(let name, _, _):
            "cannot find local etcd member \(name.quotedAsGo) in SRV records"
        case .ownHost(let url): "couldn't resolve host \(url.host) during SRV discovery"
        case .badURL(let error): "\(error)"
        }
    }

    package var advice: String {
        switch code {
        case .noAnswer:
            "Check the domain of --discovery-srv, and that its DNS server is the one of "
                + "/etc/resolv.conf or of --dns-server: dig SRV _etcd-server._tcp.DOMAIN, or "
                + "_etcd-server-NAME._tcp.DOMAIN with --discovery-srv-name"
        case .selfMissing(_, let advertised, let records):
            "--initial-advertise-peer-urls is "
                + "\(advertised.map(\.description).joined(separator: ",")), the records say "
                + "\(records.isEmpty ? "nothing" : records). One must match its host and port."
        case .ownHost:
            "Use a host in --initial-advertise-peer-urls that this machine can look up."
        case .badURL: "Correct the record."
        }
    }
}
