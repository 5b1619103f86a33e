package import NIOCore

#if canImport(Glibc)
    internal import Glibc
#endif

/// The DNS servers to ask, the search list and timeouts, from `/etc/resolv.conf` or `--dns-server`.
package struct ResolverSettings: Equatable, Sendable {
    package var servers: [SocketAddress]
    /// The time to wait for one server's answer.
    package var timeout = Duration.seconds(5)
    /// How often each server is asked.
    package var attempts = 2
    /// Domains to append to names that are not fully qualified.
    var searchDomains: [String] = []
    /// A name with at least this many dots is tried unchanged first.
    var dotsMin = 1

    package static let port = 53
    /// The C library's limit.
    static let serversMax = 3

    package init(servers: [SocketAddress]) { self.servers = servers }

    /// Parses a resolv.conf. Without a server in it, the local machine is asked.
    ///
    ///     nameserver 10.0.0.53
    ///     search prod.example.com example.com
    ///     options timeout:2 attempts:3 ndots:5
    ///
    /// - Parameter hostName: this machine's name. Its domain is the default search list.
    package init(resolvConf text: String, hostName: String = "") {
        servers = []
        if let dot = hostName.firstIndex(of: ".") {
            searchDomains = [String(hostName[hostName.index(after: dot)...])]
        }
        for line in text.split(whereSeparator: \.isNewline) {
            let words = line.split(whereSeparator: \.isWhitespace)
            guard words.count > 1, let key = words.first, !"#;".contains(key.prefix(1)) else {
                continue
            }
            switch key {
            case "nameserver":
                guard servers.count < Self.serversMax,
                    let address = try? SocketAddress(ipAddress: String(words[1]), port: Self.port)
                else { continue }
                servers.append(address)
            case "search", "domain": searchDomains = words.dropFirst().map(String.init)
            case "options": words.dropFirst().forEach { apply(option: $0) }
            default: continue
            }
        }
        if servers.isEmpty, let local = try? SocketAddress(ipAddress: "127.0.0.1", port: Self.port)
        {
            servers = [local]
        }
    }

    private mutating func apply(option: Substring) {
        let parts = option.split(separator: ":", maxSplits: 1)
        guard parts.count == 2, let number = Int(parts[1]), number >= 0 else { return }
        switch parts[0] {
        case "timeout" where number > 0: timeout = .seconds(min(number, 30))
        case "attempts" where number > 0: attempts = min(number, 5)
        case "ndots": dotsMin = min(number, 15)
        default: return
        }
    }

    /// Returns this machine's settings.
    package static func system(_ path: String = "/etc/resolv.conf") -> ResolverSettings {
        ResolverSettings(resolvConf: SystemResolver.readText(path), hostName: hostName)
    }

    private static var hostName: String {
        var name = [CChar](repeating: 0, count: 256)
        guard gethostname(&name, name.count - 1) == 0 else { return "" }
        return String(decoding: name.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    /// Returns these servers with the search list of `other`.
    package func searching(as other: ResolverSettings) -> ResolverSettings {
        var settings = self
        (settings.searchDomains, settings.dotsMin) = (other.searchDomains, other.dotsMin)
        return settings
    }

    /// Returns the names to try for `name`, in the C library's order. A trailing dot marks a name
    /// as fully qualified.
    func candidates(for name: String) -> [DNSName] {
        let whole = [DNSName(name)].compactMap { $0 }
        guard !name.hasSuffix(".") else { return whole }
        let found = searchDomains.compactMap { DNSName("\(name).\($0)") }
        let dotsCount = name.utf8.count { $0 == UInt8(ascii: ".") }
        return dotsCount >= dotsMin ? whole + found : found + whole
    }
}
