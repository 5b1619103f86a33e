import Cluster

/// Problems of a configuration as a whole, whose single values are valid.
package struct ConfigurationProblems: Equatable, Sendable {
    /// The server must not start.
    package var faults: [ConfigurationError] = []
    /// The server starts, but probably not as intended.
    package var warnings: [ConfigurationNote] = []

    package init() {}

    /// The log lines for all of them.
    package var notes: [ConfigurationNote] { faults.flatMap(\.notes) + warnings }
}

extension ServerConfiguration {
    /// Checks the whole configuration.
    ///
    /// Flags about the initial members are checked only for a first start. If the data dir already
    /// holds a member, they are ignored, which a note says.
    package func findings(_ machine: HostEnvironment, doubtful: Set<String> = [])
        -> ConfigurationProblems
    {
        let isFirstStart = !machine.holdsMember(dataDirectory, walDirectory)
        var findings = accessFindings
        guard proxy.mode == .off else {
            findings.add(proxyTLSFindings)
            return findings
        }
        let forming: Set = [
            "name", "initial-cluster", "initial-advertise-peer-urls", "initial-cluster-state",
            "discovery", "discovery-srv", "data-dir",
        ]
        if isFirstStart, doubtful.isDisjoint(with: forming) {
            for fault in bootstrapCheck.faults(resolve: machine.resolve) {
                let error = ConfigurationError(fault, notes: notes(for: [fault]))
                findings.faults.append(filePlaces?.locate(error) ?? error)
            }
        }
        findings.add(addressFindings(isFirstStart: isFirstStart, doubtful: doubtful))
        findings.add(tlsFindings)
        findings.add(portFindings)
        findings.warnings += formLimitNotes
        if !isFirstStart { findings.warnings += ignoredFlagsNotes }
        return findings
    }

    private var ignoredFlagsNotes: [ConfigurationNote] {
        let ignored = setFlags.filter { $0.hasPrefix("initial-") }.map(spelling).sorted()
        guard !ignored.isEmpty else { return [] }
        let text =
            "\(ignored.joined(separator: ", ")) ignored: a member exists in \(dataDirectory), "
            + "and its log defines the membership. To create a new member, use an empty "
            + "--data-dir"
        return [ConfigurationNote(.info, text)]
    }

    /// Returns a flag's name as it was set: an option, a variable or a key of the file.
    package func spelling(_ flag: String) -> String {
        settingVariables[flag] ?? filePlaces?.spelling(flag) ?? "--\(flag)"
    }

    /// Returns a setting to copy, in the form in which the flag was set.
    package func line(_ flag: String, _ value: String) -> String {
        if let variable = settingVariables[flag] { return "\(variable)=\(value)" }
        return filePlaces == nil ? "--\(flag) \(value)" : "\(FileKeys.key(for: flag)): \(value)"
    }
}

extension ConfigurationProblems {
    package mutating func warn(_ text: String) {
        warnings.append(ConfigurationNote(.warning, text))
    }

    /// Adds a fault of the start.
    package mutating func refuse(_ text: String, advice: String? = nil) {
        faults.append(ConfigurationError(.start, text, advice: advice))
    }

    package mutating func add(_ other: ConfigurationProblems) {
        faults += other.faults
        warnings += other.warnings
    }
}
