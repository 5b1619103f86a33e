/// The keys of a configuration file. A key in a section is written as `section.key`.
///
/// Most keys are the names of flags. etcd has the others in sections, and passes over their flags'
/// names. kvd does the same, or a file would mean something else here. Source: etcd 3.4.45, 3.5.33,
/// 3.6.14 and 3.7.1.
enum FileKeys {
    /// Returns the flag that a key sets, or nil. etcd ignores the case of keys.
    static func flag(for key: String) -> FlagDefinition? {
        flagNames[key.lowercased()].flatMap(FlagTable.flag)
    }

    static func key(for flag: String) -> String { keysInSections[flag] ?? flag }

    static func isSection(_ key: String) -> Bool { sections.contains(key.lowercased()) }

    /// Returns the key that an unknown one probably means, or nil.
    static func nearest(to key: String) -> String? {
        guard key.utf8.count <= 100 else { return nil }
        var name = key.lowercased().replacing("_", with: "-")
        if let prefix = ["etcd-", "--"].first(where: name.hasPrefix) {
            name.removeFirst(prefix.count)
        }
        // A flag's name, in the wrong section or outside of its own.
        let last = String(name.split(separator: ".").last ?? "")
        if flagsInFiles.contains(last) { return self.key(for: last) }
        return NearestName.nearest(to: name, among: flagNames.keys.sorted() + sections.sorted())
    }

    private static let flagsInFiles = Set(FlagTable.all.filter { $0.group != .old }.map(\.name))
        .subtracting(["config-file", "check", "version"])

    private static let keysInSections: [String: String] = {
        var keys = [
            "client-cert-allowed-cn": "client-transport-security.allowed-cn",
            "client-cert-allowed-hostname": "client-transport-security.allowed-hostname",
            "peer-cert-allowed-cn": "peer-transport-security.allowed-cn",
            "peer-cert-allowed-hostname": "peer-transport-security.allowed-hostname",
            "peer-skip-client-san-verification":
                "peer-transport-security.skip-client-san-verification",
            "socket-reuse-port": "socket-options.reuse-port",
            "socket-reuse-address": "socket-options.reuse-address",
            "discovery-endpoints": "discovery-config.client.endpoints",
            "discovery-token": "discovery-config.token",
        ]
        for name in [
            "cert-file", "key-file", "client-cert-file", "client-key-file", "client-cert-auth",
            "trusted-ca-file", "auto-tls",
        ] {
            keys[name] = "client-transport-security.\(name)"
            keys["peer-\(name)"] = "peer-transport-security.\(name)"
        }
        // etcd 3.3 had the last of these.
        keys["ca-file"] = "client-transport-security.ca-file"
        keys["peer-ca-file"] = "peer-transport-security.ca-file"
        return keys
    }()

    /// Further spellings. etcd takes a revocation list only by the names of its Go fields.
    private static let otherKeys = [
        "experimental-snapshot-catch-up-entries": "experimental-snapshot-catchup-entries",
        "clienttlsinfo.crlfile": "client-crl-file",
        "peertlsinfo.crlfile": "peer-crl-file",
        "peertlsinfo.skipclientsanverify": "peer-skip-client-san-verification",
    ]

    private static let flagNames = otherKeys.merging(
        flagsInFiles.map { (key(for: $0).lowercased(), $0) }
    ) { $1 }

    private static let sections = Set(
        flagNames.keys.flatMap { key in
            key.indices.filter { key[$0] == "." }.map { String(key[..<$0]) }
        })
}
