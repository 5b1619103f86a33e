internal import Addresses
internal import Cluster
internal import TextFormats

/// The flags that find a new member's cluster. A member with a log does not need them, and start
/// scripts give it values such as its bare name.
enum FirstStartFlags {
    /// At a restart, replaces the faults of these flags by warnings.
    static func ignoreUnusable(
        in values: inout FlagValues, _ faults: inout [ConfigurationError],
        _ machine: HostEnvironment
    ) {
        guard values.proxy == .off, machine.holdsMember(values.dataDirectory, values.walDir) else {
            return
        }
        var ignored = unusable(in: values)
        for flag in ignored { values.unset(flag) }
        ignored += faults.filter(isOnlyOfFirstStart).compactMap(\.flag)
        faults.removeAll(where: isOnlyOfFirstStart)
        values.notes += ignored.map {
            .unusedSetting("--\($0) is ignored at a restart. A first start would refuse its value")
        }
    }

    private static func isOnlyOfFirstStart(_ fault: ConfigurationError) -> Bool {
        switch fault.flag {
        case "discovery-endpoints": fault.text.contains(FlagTable.noV3Discovery)
        case "initial-advertise-peer-urls": fault.text.hasPrefix(#"invalid value "" "#)
        default: false
        }
    }

    private static func unusable(in values: FlagValues) -> [String] {
        let malformed = [
            "initial-cluster": (try? InitialCluster(values.initialCluster)) == nil,
            "discovery": DiscoveryFlags.tokenFault(values.discovery) != nil,
        ]
        let sources = ["initial-cluster", "discovery", "discovery-srv"].filter(values.isSet)
        let kept = sources.first { malformed[$0] != true }
        var flags = sources.filter { $0 != kept }
        if kept == "discovery", let proxy = values.discoveryProxy, HTTPProxy(proxy) == nil {
            flags.append("discovery-proxy")
        }
        // After an empty shell variable, the value is the next flag, which must not get lost.
        return flags.filter { !values.text($0).hasPrefix("-") }
    }
}
