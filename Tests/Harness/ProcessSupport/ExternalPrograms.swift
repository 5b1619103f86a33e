package import Foundation

/// Other programs that tests compare kvd with, if the machine has them.
package enum ExternalPrograms {
    /// An etcd 3.4, which serves the v2 API with `--enable-v2`. `ETCD_BIN` overrides PATH.
    package static let etcd = find("etcd", variable: "ETCD_BIN")
    /// etcd's command line client. `ETCDCTL_BIN` overrides PATH.
    package static let etcdctl = find("etcdctl", variable: "ETCDCTL_BIN")
    /// An earlier release, for upgrades. `KVD_EARLIER_BIN` overrides PATH.
    package static let earlierKvd = find("kvd-0.4.0", variable: "KVD_EARLIER_BIN")
    /// Prometheus's checker of alerts. `PROMTOOL_BIN` overrides PATH.
    package static let promtool = find("promtool", variable: "PROMTOOL_BIN")
    /// A browser for the page `/ui/`. `CHROMIUM_BIN` overrides PATH.
    package static let chromium = find("chromium", variable: "CHROMIUM_BIN")
    /// A name server. `DNSMASQ_BIN` overrides PATH.
    package static let dnsmasq = find("dnsmasq", variable: "DNSMASQ_BIN")
    /// Mounts a directory as it mounts a bucket. `RCLONE_BIN` overrides PATH.
    package static let rclone = find("rclone", variable: "RCLONE_BIN")

    private static func find(_ name: String, variable: String) -> URL? {
        let environment = ProcessInfo.processInfo.environment
        if let path = environment[variable] { return URL(fileURLWithPath: path) }
        return "\(environment["PATH"] ?? ""):/usr/sbin".split(separator: ":")
            .map { URL(fileURLWithPath: "\($0)/\(name)") }
            .first { FileManager.default.isExecutableFile(atPath: $0.path) }
    }
}
