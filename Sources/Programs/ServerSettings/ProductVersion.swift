internal import Cluster

/// kvd's version, and the etcd version that it reports to tools.
///
/// `own` is the only place that states the version. The packages read it from `kvd --version`, and
/// tests compare the changelog and the manifests with it.
package enum ProductVersion {
    package static let own = "0.5.1"

    /// Returns the output of `--version`. kvd's own version comes first. Called `etcd`, through a
    /// link in the place of that program, kvd prints etcd's lines first, because some scripts read
    /// only the first line.
    static func report(
        as form: Compatibility = .etcd3,
        calledAs program: String = CommandLine.arguments.first ?? ""
    ) -> String {
        let isEtcd = program.split(separator: "/").last?.hasPrefix("etcd") == true
        return (isEtcd ? lines(as: form) : [ownLine] + etcdLines(form.serverVersion))
            .map { $0 + "\n" }.joined()
    }

    /// The version lines in etcd's order, which are logged at every start.
    static func lines(as form: Compatibility) -> [String] {
        etcdLines(form.serverVersion) + [ownLine]
    }

    private static let ownLine = "kvd Version: \(own)"

    private static func etcdLines(_ version: SemanticVersion) -> [String] {
        [
            "etcd Version: \(version)",
            "Git SHA: none (this is kvd, compatible with etcd \(version.majorMinor))",
            "Go Version: none (written in Swift)", "Go OS/Arch: linux/\(architecture)",
        ]
    }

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
