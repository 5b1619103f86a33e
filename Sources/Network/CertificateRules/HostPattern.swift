/// Compares a DNS name of a certificate with a host name. Unlike swift-nio-ssl, it accepts
/// underscores, which occur in the names of containers.
package enum HostPattern {
    /// `*` matches one whole first label. Case and a final dot of the host do not count.
    package static func matches(_ pattern: String, host: String) -> Bool {
        // Lowercasing can map other characters to ASCII letters, so only ASCII matches.
        guard (pattern + host).utf8.allSatisfy({ $0 < 0x80 }) else { return false }
        let pattern = pattern.lowercased()
        let host = host.lowercased().dropLast(host.hasSuffix(".") ? 1 : 0)
        guard pattern.hasPrefix("*."), let dot = host.firstIndex(of: "."), dot > host.startIndex
        else { return !host.isEmpty && (host == pattern || host + "." == pattern) }
        return host[dot...] == pattern.dropFirst()
    }
}
