/// With a configuration file, etcd ignores all other flags and variables. So does kvd, except for
/// the flags that it has added: `kvd --check` and `kvd --rejoin` work without an edit of the file.
enum FilePrecedence {
    /// Removes the flags that the file replaces, and returns the variables that still count.
    static func dropOthers(
        from values: inout FlagValues, _ environment: [String: String], path: String
    ) -> [String: String] {
        if values.text("config-file").isEmpty { values.unset("config-file") }
        var (kept, dropped) = (environment, [String]())
        for flag in FlagTable.all where !flag.countsBesideFile {
            if values.isSet(flag.name) { dropped.append("--\(flag.name)") }
            values.unset(flag.name)
            for key in EnvironmentReader.variables(of: flag) {
                if kept.removeValue(forKey: key)?.isEmpty == false { dropped.append(key) }
            }
        }
        values.notes.append(ConfigurationNote(.info, "flags", "reading the settings from \(path)"))
        guard !dropped.isEmpty else { return kept }
        let text =
            "\(dropped.joined(separator: ", ")) ignored: as in etcd, the configuration file "
            + "replaces flags and variables. Write these settings in \(path)"
        values.notes.append(.unusedSetting(text))
        return kept
    }
}

extension FlagDefinition {
    fileprivate var countsBesideFile: Bool {
        // etcd 3 has a --max-request-bytes, too.
        name == "config-file" || (since.hasPrefix("kvd") && name != "max-request-bytes")
    }
}

/// The places of settings in a configuration file, for messages.
struct FilePlaces: Equatable, Sendable {
    let path: String
    /// The line of each flag that the file sets.
    let lines: [String: Int]

    /// Returns a flag's key, with its place if the file has it.
    func spelling(_ flag: String) -> String {
        FileKeys.key(for: flag) + (lines[flag].map { " (\(path):\($0))" } ?? "")
    }

    /// Returns the fault with the places of the flags that its text names.
    func locate(_ fault: ConfigurationError) -> ConfigurationError {
        let words = fault.text.split { !$0.isLetter && !$0.isNumber && $0 != "-" }
        let names = Set(words.map { String($0.drop { $0 == "-" }) })
        let named = lines.filter { names.contains($0.key) }.sorted { $0.value < $1.value }
        guard !named.isEmpty, !fault.text.contains(path) else { return fault }
        var fault = fault
        fault.places = "See \(named.map { spelling($0.key) }.joined(separator: " and "))."
        return fault
    }
}
