import NIOCore
import NameLookup

/// `--discovery-srv`: a cluster's client URLs from the DNS, those with TLS first.
enum ServiceRecords {
    /// - Parameter suffix: tells several clusters in one domain apart.
    static func clientURLs(
        of domain: String, suffix: String = "", settings: ResolverSettings = .system()
    ) throws(ClusterError) -> [String] {
        var (urls, reasons) = ([String](), [String]())
        let names = ["etcd-client-ssl", "etcd-client"].map {
            "_\($0)\(suffix.isEmpty ? "" : "-")\(suffix)._tcp.\(domain)"
        }
        let answers = DNSResolver(settings).targets(ofEach: names)
        for (scheme, (name, answer)) in zip(["https", "http"], zip(names, answers)) {
            do throws(DNSError) {
                let targets = try answer.get()
                if targets.isEmpty { reasons.append("lookup \(name): no such host") }
                // Go prints a host with its trailing dot.
                urls += targets.sorted { ($0.priority, $1.weight) < ($1.priority, $0.weight) }
                    .map { "\(scheme)://\($0.host).:\($0.port)" }
            } catch { reasons.append(error.detailedDescription) }
        }
        guard reasons.count < 2 else {
            throw ClusterError("dns lookup errors: \(reasons.joined(separator: " and "))")
        }
        return urls
    }

    /// The address of this machine's first name server.
    static var firstServer: String { ResolverSettings.system().servers.first?.ipAddress ?? "" }
}
