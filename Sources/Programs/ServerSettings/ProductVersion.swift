internal import Cluster

/// kvd's version, and the etcd version that it reports to tools.
///
/// `own` is the only place that states the version. The packages read it from `kvd --version`, and
/// tests compare the changelog and the manifests with it.
package enum ProductVersion {
    package static let own = "0.1.0"

    /// The output of `--version`.
    static var report: String { report(calledAs: CommandLine.arguments.first ?? "") }

    /// kvd's own version comes first. Called `etcd`, through a link in the place of that program,
    /// kvd prints etcd's lines first, because some scripts read only the first line.
    static func report(calledAs program: String) -> String {
        let isEtcd = program.split(separator: "/").last?.hasPrefix("etcd") == true
        return (isEtcd ? lines : [ownLine] + etcdLines).map { $0 + "\n" }.joined()
    }

    /// The version lines in etcd's order, which are logged at every start.
    static let lines = etcdLines + [ownLine]

    private static let ownLine = "kvd Version: \(own)"
    private static let etcdLines = [
        "etcd Version: \(SemanticVersion.served)",
        "Git SHA: none (this is kvd, compatible with etcd \(SemanticVersion.served.majorMinor))",
        "Go Version: none (written in Swift)",
        "Go OS/Arch: linux/\(architecture)",
    ]

    /// The processor architecture by Go's name.
    private static var architecture: String {
        #if arch(x86_64)
            "amd64"
        #elseif arch(arm64)
            "arm64"
        #else
            "unknown"
        #endif
    }
}
