internal import Addresses
internal import Cluster
internal import Platform

extension ServerConfiguration {
    /// The first lines of the log, in etcd's order: flags and environment, versions, data dir.
    package var startNotes: [ConfigurationNote] {
        var lines = notes
        let form = mode.versionForm(usesV3: false)
        lines += ProductVersion.lines(as: form).map { ConfigurationNote(.info, $0) }
        if isDataDirectoryDefault {
            lines.append(
                ConfigurationNote(
                    .warning,
                    "no data-dir provided, using default data-dir ./\(dataDirectory)"))
        }
        return lines
    }

    /// Returns the lines about this member, logged once its listeners are open. The last two appear
    /// only at a first start, because later the log determines the membership. Source:
    /// `reference/cli.md` §4.
    package func memberNotes(isFirstStart: Bool) -> [ConfigurationNote] {
        let ticks = Int64(electionTicks) * heartbeatInterval.inMilliseconds
        var lines = [
            "name = \(name)",
            "data dir = \(dataDirectory)",
            "member dir = \(dataDirectory)/member",
        ]
        if let walDirectory { lines.append("dedicated WAL dir = \(walDirectory)") }
        lines += [
            "heartbeat = \(heartbeatInterval.inMilliseconds)ms",
            "election = \(ticks)ms",
            "snapshot count = \(snapshotEntryCount)",
            "advertise client URLs = \(Self.joined(advertisedClientURLs))",
        ]
        if isFirstStart {
            lines.append("initial advertise peer URLs = \(Self.joined(advertisedPeerURLs))")
            lines.append("initial cluster = \(initialCluster)")
        }
        return lines.map { ConfigurationNote(.info, "etcdserver", $0) }
    }

    private static func joined(_ urls: [EndpointURL]) -> String {
        urls.map(\.description).joined(separator: ",")
    }
}
