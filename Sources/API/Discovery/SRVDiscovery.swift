package import Addresses
package import Cluster
import LogOutput
import Logging
package import NIOCore
package import Sockets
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
/// hashes of URLs. Source: `reference/discovery.md` §4.
package struct SRVDiscovery: Sendable {
    package typealias Target = ServiceTarget
    package typealias Look = (_ service: String) throws(DNSError) -> [Target]

    package struct Found: Sendable {
        package var cluster: InitialCluster
        package var notes: [DiscoveryNote]
    }

    private static let services = [("etcd-server-ssl", "https"), ("etcd-server", "http")]

    /// - Parameters:
    ///   - name: this member's name, or nil for a proxy, which needs no record.
    ///   - suffix: `--discovery-srv-name`, or empty.
    ///   - resolve: returns a host's first address, or nil.
    ///   - look: returns the domain's records of a service.
    package static func cluster(
        name: String?, advertised: [EndpointURL], suffix: String = "",
        resolve: HostResolver.Resolve, look: Look
    ) throws(SRVError) -> Found {
        let own = name == nil ? [] : try ownAddresses(advertised, resolve)
        var notes: [DiscoveryNote] = []
        var pairs: [String] = []
        var failuresCount = 0
        var number = 0
        var hasFoundSelf = false
        for (stem, scheme) in services {
            let service = suffix.isEmpty ? stem : "\(stem)-\(suffix)"
            let targets: [Target]
            do throws(DNSError) { targets = try look("_\(service)._tcp") } catch {
                notes.append(
                    DiscoveryNote(
                        .warning, "error querying DNS SRV records for _\(service) \(error)"))
                failuresCount += 1
                continue
            }
            for target in targets.sorted(by: Self.comesFirst) {
                guard let address = resolve(target.host) else {
                    notes.append(
                        DiscoveryNote(
                            .warning,
                            "couldn't resolve host \(target.host) during SRV discovery"))
                    continue
                }
                var memberName = "\(number)"
                if let name, own.contains("\(address):\(target.port)") {
                    (memberName, hasFoundSelf) = (name, true)
                } else {
                    number += 1
                }
                let url = "\(scheme)://\(target.host):\(target.port)"
                pairs.append("\(memberName)=\(url)")
                notes.append(
                    DiscoveryNote(.notice, "got bootstrap from DNS for \(service) at \(url)"))
            }
        }
        guard failuresCount < services.count else { throw SRVError(.noAnswer, notes: notes) }
        let text = pairs.joined(separator: ",")
        if let name, !hasFoundSelf {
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
                + "\(records.isEmpty ? "nothing" : records). Host and port of one must be the same."
        case .ownHost:
            "Use a host in --initial-advertise-peer-urls that this machine can look up."
        case .badURL: "Correct the record."
        }
    }
}

/// Discovery with real DNS queries.
extension SRVDiscovery {
    /// Looks up the records. Blocks.
    ///
    /// - Parameter server: the DNS server, or nil for the system's. If given, it also resolves host
    ///   names, before the system does.
    package static func run(
        domain: String, suffix: String = "", name: String?, advertised: [EndpointURL],
        server: ResolverSettings?,
        eventLoop: any EventLoop
    ) throws(SRVError) -> InitialCluster {
        let log = Logger(label: Discovery.logLabel)
        let system = ResolverSettings.system()
        let resolver = DNSResolver(server?.searching(as: system) ?? system, eventLoop: eventLoop)
        let resolve = Self.resolve(server, eventLoop: eventLoop)
        do throws(SRVError) {
            let found = try cluster(
                name: name, advertised: advertised, suffix: suffix, resolve: resolve
            ) {
                service throws(DNSError) in
                try resolver.targets(of: "\(service).\(domain)")
            }
            for note in found.notes { log.log(level: note.level.logLevel, "\(note.text)") }
            return found.cluster
        } catch {
            for note in error.notes { log.log(level: note.level.logLevel, "\(note.text)") }
            throw error
        }
    }

    /// Returns a resolver that asks `server`, if given, and then the system.
    package static func resolve(
        _ server: ResolverSettings?, eventLoop: any EventLoop
    ) -> HostResolver.Resolve {
        guard let server else { return HostResolver.system }
        let resolver = DNSResolver(server, eventLoop: eventLoop)
        return { host in resolver.firstAddress(of: host) ?? HostResolver.system(host) }
    }
}
