internal import Cluster

/// The server's command line, environment and configuration file: etcd's flags and kvd's additions.
///
///     arguments ──▶ CommandLineScanner ──▶ FlagValues ◀── EnvironmentReader ◀── environment
///                   Go's rules for words    each flag's text   ETCD_*, KVD_*
///                                           and its source ◀── ConfigurationFile ◀── YAML
///                        │
///                        ▼
///     ConflictChecks (etcd's, in its order) ──────────────────────▶ ServerConfiguration
///                                                                        typed, complete
///                                                                        │
///     HostEnvironment: addresses, /etc/environment,                      ▼
///     whether the data dir holds a member ─────────▶ ConfigurationProblems: faults, warnings
///
/// `FlagTable` defines each flag's name, type, default and meaning. Parsing, help and environment
/// follow from it.
///
/// All faults are collected, so that an operator sees them in one run. The first one is the fault
/// at which etcd stops, and it determines the exit code. Source: `reference/cli.md` §1 to §4.
package enum Configuration {
    /// Reads the command line, without the program's name, and the environment.
    package static func read(
        arguments: [String], environment: [String: String], machine: HostEnvironment
    ) -> CommandLineResult {
        let environment = EnvironmentReader.withoutCarriageReturns(environment, machine)
        let role = ServerRole(arguments)
        let words = Array(arguments.dropFirst(role.words.count))
        let early = earlyValues(words, environment, machine)
        let path = early.configFile
        let file = path.isEmpty ? nil : ConfigurationFile(path: path, machine: machine)
        let interface = early.isSet("interface") ? early.interface : file?.text("interface")
        let addresses = AddressPlaceholders(
            environment: environment, machine: machine, interface: interface ?? "")
        var values = FlagValues(role: role)
        var faults: [ConfigurationError] = []
        switch CommandLineScanner.scan(words, addresses, into: &values, faults: &faults) {
        case .help:
            return .exit(ExitReport(code: 0, standardOutput: UsageText.help))
        case .complete:
            break
        }
        if faults.isEmpty, values.version {
            let form = Compatibility(rawValue: early.compatibility) ?? .etcd3
            return .exit(ExitReport(code: 0, standardOutput: ProductVersion.report(as: form)))
        }
        let variables =
            file == nil
            ? environment : FilePrecedence.dropOthers(from: &values, environment, path: path)
        EnvironmentReader.read(variables, addresses, into: &values, faults: &faults)
        file?.apply(to: &values, addresses, faults: &faults)
        guard file?.isReadable != false else {
            return .exit(ExitReport(faults, notes: values.notes))
        }
        return check(values, addresses, faults: faults)
    }

    /// Adds the defaults that depend on other values, and checks the values together.
    private static func check(
        _ values: FlagValues, _ addresses: AddressPlaceholders, faults: [ConfigurationError]
    ) -> CommandLineResult {
        var (values, faults) = (values, faults)
        let machine = addresses.machine
        DiscoveryFlags.addDefaults(to: &values)
        machine.image?.chooseDataDirectory(in: &values)
        FirstStartFlags.ignoreUnusable(in: &values, &faults, machine)
        Etcd3Defaults.add(to: &values, addresses)
        faults += ConflictChecks.faults(in: &values, doubtful: doubtful(faults))
        let configuration = ServerConfiguration.make(from: values, addresses, faults: &faults)
        if let configuration, faults.isEmpty { return .run(configuration) }
        // Also report faults of the configuration as a whole, as far as it is known.
        faults += configuration?.findings(machine, doubtful: doubtful(faults)).faults ?? []
        if let places = values.filePlaces { faults = faults.map(places.locate) }
        return .exit(ExitReport(faults, notes: values.notes))
    }

    /// Returns the flags without a reliable value because of `faults`. Further checks skip them, so
    /// that one mistake causes one message.
    private static func doubtful(_ faults: [ConfigurationError]) -> Set<String> {
        var flags = Set(faults.compactMap(\.flag))
        for name in flags {
            if case .oldAddress(let urls)? = FlagTable.flag(name)?.kind { flags.insert(urls) }
        }
        return flags
    }

    /// Reads flags and variables for `--config-file` and `--interface`, which are needed to parse
    /// the others.
    private static func earlyValues(
        _ arguments: [String], _ environment: [String: String], _ machine: HostEnvironment
    ) -> FlagValues {
        let none = AddressPlaceholders(environment: [:], machine: machine, interface: "")
        var values = FlagValues()
        var faults: [ConfigurationError] = []
        _ = CommandLineScanner.scan(arguments, none, into: &values, faults: &faults)
        // As in etcd, an empty flag does not hide the variable.
        if values.configFile.isEmpty { values.unset("config-file") }
        EnvironmentReader.read(environment, none, into: &values, faults: &faults)
        return values
    }
}

/// The result of reading the command line.
package enum CommandLineResult: Sendable {
    /// Start a server with this configuration.
    case run(ServerConfiguration)
    /// Print, log and exit, for help, version or faults.
    case exit(ExitReport)
}
