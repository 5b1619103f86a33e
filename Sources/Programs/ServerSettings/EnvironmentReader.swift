internal import TextFormats

/// Reads flags from the environment. The command line takes precedence, then `KVD_…`, then
/// `ETCD_…`.
///
/// An empty variable counts as unset. Source: `reference/cli.md` §1.
enum EnvironmentReader {
    private static let prefixes = ["KVD_", "ETCD_"]

    static func variables(of flag: FlagDefinition) -> [String] {
        prefixes.map { $0 + flag.environmentSuffix }
    }

    /// Drops the carriage returns that a file with Windows line ends leaves in the values.
    ///
    /// They stay if a member was once started with them: without them it would start empty, in
    /// another directory.
    static func withoutCarriageReturns(
        _ environment: [String: String], _ machine: HostEnvironment
    ) -> [String: String] {
        func value(_ suffix: String) -> String? {
            prefixes.lazy.compactMap { environment[$0 + suffix] }.first { !$0.isEmpty }
        }
        let data = value("DATA_DIR") ?? "\(value("NAME") ?? "default").etcd"
        let wal = value("WAL_DIR")
        if (data + (wal ?? "")).utf8.contains(0x0D), machine.holdsMember(data, wal) {
            return environment
        }
        return environment.mapValues { value in
            var value = value
            while value.unicodeScalars.last == "\r" { value.unicodeScalars.removeLast() }
            return value
        }
    }

    static func read(
        _ environment: [String: String], _ addresses: AddressPlaceholders,
        into values: inout FlagValues, faults: inout [ConfigurationError]
    ) {
        var known: Set<String> = []
        for flag in FlagTable.all.sorted(by: { $0.name < $1.name }) {
            let keys = variables(of: flag)
            known.formUnion(keys)
            var winner = values.isSet(flag.name) ? "flag" : nil
            for key in keys {
                guard let value = environment[key], !value.isEmpty else { continue }
                // Container images and service links set this variable to a version number, which
                // must not make the server print its version and exit.
                if flag.name == "version", GoValue.bool(value) == nil {
                    values.notes.append(.notForServer(key, value))
                    continue
                }
                if let winner {
                    values.notes.append(.shadowed(key, by: winner))
                    continue
                }
                winner = key
                apply(value, of: key, for: flag, addresses, into: &values, faults: &faults)
            }
        }
        for (key, value) in environment.sorted(by: { $0.key < $1.key }) where !known.contains(key) {
            guard prefixes.contains(where: { key.hasPrefix($0) }) else { continue }
            values.notes.append(.unrecognized(key, value))
        }
    }

    private static func apply(
        _ value: String, of key: String, for flag: FlagDefinition,
        _ addresses: AddressPlaceholders, into values: inout FlagValues,
        faults: inout [ConfigurationError]
    ) {
        do throws(ValueError) {
            var notes: [ConfigurationNote] = []
            let text = try flag.canonical(value, addresses, &notes)
            values.set(flag.name, to: text, by: .environment(key))
            guard !flag.isWithoutEffect else {
                return values.notes += [flag.noteOnUse(by: key)].compactMap { $0 }
            }
            values.notes += [.recognized(key, value)] + notes
            if let note = flag.noteOnUse() { values.notes.append(note) }
        } catch {
            if LenientFlags.forgive(error, in: value, of: flag, by: .environment(key), &values) {
                return
            }
            faults.append(.badVariable(key, value: value, flag: flag.name, error))
        }
    }
}

extension ConfigurationNote {
    fileprivate static func recognized(_ key: String, _ value: String) -> ConfigurationNote {
        var shown = key.contains("_DISCOVERY") ? value.withoutPasswordOfURL : value.withoutPassword
        if key.hasSuffix("_PASSWORD") || key.hasSuffix("_ARCHIVE_COMMAND") { shown = "(hidden)" }
        return ConfigurationNote(
            .info, "flags", "recognized and used environment variable \(key)=\(shown)")
    }

    /// `winner` is `flag` or the name of another variable.
    fileprivate static func shadowed(_ key: String, by winner: String) -> ConfigurationNote {
        // etcd's text ends in a space here.
        let by = winner == "flag" ? "corresponding flag " : winner
        return ConfigurationNote(
            .info, "flags",
            "recognized environment variable \(key), but unused: shadowed by \(by)")
    }

    fileprivate static func notForServer(_ key: String, _ value: String) -> ConfigurationNote {
        ConfigurationNote(
            .warning, "flags",
            "environment variable \(key)=\(value.withoutPassword) has no effect: it is "
                + "not a server setting"
        )
    }

    fileprivate static func unrecognized(_ key: String, _ value: String) -> ConfigurationNote {
        let name = key.drop { $0 != "_" }.dropFirst().lowercased().replacing("_", with: "-")
        let prefix = key.prefix { $0 != "_" }
        let nearest = NearestName.to(name).flatMap(FlagTable.flag)
        let hint = nearest.map { " (did you mean \(prefix)_\($0.environmentSuffix)?)" } ?? ""
        // Images for etcd 3 pass root's password in a variable.
        let isSecret = ["PASSWORD", "SECRET"].contains { key.contains($0) }
        let shown = isSecret ? "***" : value.withoutPassword
        return ConfigurationNote(
            .warning, "flags", "unrecognized environment variable \(key)=\(shown)\(hint)")
    }
}
