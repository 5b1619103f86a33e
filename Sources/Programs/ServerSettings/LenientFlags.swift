internal import Addresses
internal import Cluster
internal import TextFormats

/// kvd 0.2 ignored these flags of etcd 3, and started with any value. So a value that cannot be
/// followed gets a warning, although etcd refuses it. In a configuration file it is a fault.
enum LenientFlags {
    static let names = Set(
        """
        log-level log-outputs log-output logger log-format enable-log-rotation
        log-rotation-config-json initial-election-tick-advance raft-read-timeout raft-write-timeout
        grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout
        max-concurrent-streams auto-compaction-retention auto-compaction-mode quota-backend-bytes
        experimental-enable-lease-checkpoint max-learners experimental-max-learners
        listen-metrics-urls socket-reuse-port self-signed-cert-validity corrupt-check-time
        experimental-corrupt-check-time
        """.split(whereSeparator: \.isWhitespace).map(String.init))

    /// Sets a lenient flag with a malformed value to its default, so that it stays a sign of etcd
    /// 3. Returns false for other flags.
    static func forgive(
        _ error: ValueError, in value: String, of flag: FlagDefinition,
        by source: FlagValues.Source,
        _ values: inout FlagValues
    ) -> Bool {
        guard names.contains(flag.name) else { return false }
        values.set(flag.name, to: flag.defaultValue, by: source)
        let name = values.variables[flag.name] ?? "--\(flag.name)"
        let text = "invalid value \(GoText.quoted(value.withoutPassword)) for \(name) is unused: "
        values.notes.append(
            .unusedSetting(text + error.reason + (error.advice.map { ". \($0)" } ?? "")))
        return true
    }
}

extension ServerConfiguration {
    /// Drops the metrics URLs that lack a certificate, or have the address of another port.
    mutating func dropUnusableMetricsURLs() {
        guard mode.isLenient else { return }
        let others = listenClientURLs + ports.grpcURLs + listenPeerURLs
        let taken = Set(others.filter { $0.port != 0 }.map(\.address))
        for url in ports.metricsURLs {
            let isTaken = taken.contains(url.address)
            guard isTaken || (url.scheme == .https && !hasClientPortCertificate) else { continue }
            ports.metricsURLs.removeAll { $0 == url }
            let why = isTaken ? "another port has this address" : "it needs a certificate"
            notes.append(
                .unusedSetting("\(spelling("listen-metrics-urls")): \(url) is unused: \(why)"))
        }
    }
}
