internal import TextFormats

/// The file of `--config-file`, as values of flags.
///
///     bytes ──▶ YAMLText ──▶ YAMLDocument ──▶ settings ──▶ FlagValues
///               encoding     libyaml          FileKeys     checked as on the command line
struct ConfigurationFile {
    private struct Setting {
        let flag: FlagDefinition
        let key: String
        let line: Int
        let text: String
    }

    let path: String
    /// Whether the file could be read and parsed.
    private(set) var isReadable = true
    private var settings: [Setting] = []
    private var errors: [FileError] = []
    private var warnings: [FileError] = []

    /// A name is suggested for so many unknown keys, because the search for it is slow.
    private static let suggestionsMax = 20

    init(path: String, machine: HostEnvironment) {
        self.path = path
        switch machine.readFile(path, YAMLText.bytesMax + 1) {
        case .failure(let error):
            let reason = "cannot read the configuration file: \(error.reason)"
            errors = [FileError(reason, advice: "Check the path, and that kvd may read it.")]
            isReadable = false
        case .success(let bytes): read(bytes)
        }
    }

    /// Returns the unchecked text that the file has for a flag, or nil.
    func text(_ flag: String) -> String? { settings.first { $0.flag.name == flag }?.text }

    /// Sets the flags that have no value yet.
    func apply(
        to values: inout FlagValues, _ addresses: AddressPlaceholders,
        faults: inout [ConfigurationError]
    ) {
        var (errors, warnings) = (errors.map { fault($0) }, warnings)
        var withoutEffect: [FileError] = []
        for setting in settings {
            let (flag, key, line) = (setting.flag, setting.key, setting.line)
            guard !values.isSet(flag.name) else {
                warnings.append(
                    FileError(line: line, "\(key) is unused: a flag or variable sets it"))
                continue
            }
            do throws(ValueError) {
                let text = try flag.canonical(setting.text, addresses, &values.notes)
                values.set(flag.name, to: text, by: .file(line: line))
                guard case .withoutEffect(_, let why) = flag.kind else { continue }
                withoutEffect.append(FileError(line: line, "\(key) has no effect: \(why)"))
            } catch {
                let shown = GoText.quoted(String(setting.text.withoutPassword.prefix(200)))
                let reason = "invalid value \(shown) for \(key): \(error.reason)"
                let advice = flag.kind == .boolean ? "Write true or false." : error.advice
                errors.append(fault(FileError(line: line, reason, advice: advice), flag: flag.name))
            }
        }
        faults += errors
        values.notes += (warnings + withoutEffect).sorted { $0.line ?? 0 < $1.line ?? 0 }.map {
            let text = text(of: $0)
            return withoutEffect.contains($0)
                ? ConfigurationNote(.warning, "flags", text) : .unusedSetting(text)
        }
    }

    private func text(of error: FileError) -> String {
        "\(path)\(error.line.map { ":\($0)" } ?? ""): \(error.reason)"
    }

    private func fault(_ error: FileError, flag: String? = nil) -> ConfigurationError {
        ConfigurationError(.environment, text(of: error), advice: error.advice, flag: flag)
    }

    private mutating func read(_ bytes: [UInt8]) {
        do throws(FileError) {
            let document = try YAMLDocument(bytes)
            if document.entries.isEmpty { warnings.append(FileError("the file has no settings")) }
            if document.hasMoreDocuments {
                warnings.append(FileError("the settings end at a line ---, and the rest is unused"))
            }
            read(document.entries, in: "")
        } catch {
            (errors, isReadable) = ([error], false)
        }
    }

    private mutating func read(_ entries: [YAMLDocument.Entry], in section: String) {
        for entry in entries {
            let (key, line) = (section + entry.key, entry.line)
            if entry.isRepeated {
                warnings.append(FileError(line: line, "\(key) is unused: a later line repeats it"))
            } else if FileKeys.isSection(key) {
                readSection(entry, key: key)
            } else if let flag = FileKeys.flag(for: key) {
                readSetting(entry, key: key, flag)
            } else {
                let nearest = warnings.count < Self.suggestionsMax ? FileKeys.nearest(to: key) : nil
                let hint = nearest.map { " (did you mean \($0)?)" } ?? ""
                let shown = GoText.quoted(String(key.withoutPassword.prefix(100)))
                warnings.append(FileError(line: line, "unknown key \(shown) is unused\(hint)"))
            }
        }
    }

    private mutating func readSection(_ entry: YAMLDocument.Entry, key: String) {
        switch entry.value {
        case .section(let entries): read(entries, in: key + ".")
        case .null: break
        case .text, .list:
            errors.append(
                FileError(
                    line: entry.line, "\(key) is a section",
                    advice: "Write its keys on the next lines, indented, as `key: value`."))
        }
    }

    private mutating func readSetting(
        _ entry: YAMLDocument.Entry, key: String, _ flag: FlagDefinition
    ) {
        do throws(ValueError) {
            guard let text = try flag.text(of: entry.value) else { return }
            if let index = settings.firstIndex(where: { $0.flag.name == flag.name }) {
                let old = settings.remove(at: index)
                warnings.append(
                    FileError(line: old.line, "\(old.key) is unused: a later line repeats it"))
            }
            settings.append(Setting(flag: flag, key: key, line: entry.line, text: text))
        } catch {
            errors.append(
                FileError(line: entry.line, "\(key) \(error.reason)", advice: error.advice))
        }
    }
}

extension FlagDefinition {
    /// Returns a file's value as it is written on the command line, or nil if it is empty.
    fileprivate func text(of value: YAMLDocument.Value) throws(ValueError) -> String? {
        switch value {
        case .null: return nil
        case .text(let scalar):
            let text = try text(ofScalar: scalar)
            // An empty token is a token, and determines the ids of a new cluster.
            return text.isEmpty && name != "initial-cluster-token" ? nil : text
        case .list(let items) where isList || isWithoutEffect:
            var texts: [String] = []
            for item in items { if let text = try text(of: item) { texts.append(text) } }
            // Its parts would admit other certificates.
            if name.hasSuffix("-allowed-cn"), texts.contains(where: { $0.utf8.contains(0x2c) }) {
                throw ValueError(
                    "has a name with a comma",
                    advice: "List each name by itself. A name cannot contain a comma.")
            }
            return texts.isEmpty ? nil : texts.joined(separator: ",")
        case .list, .section:
            throw ValueError(
                "needs \(isList ? "a value or a list" : "one value")",
                advice: "Check the indentation of the next line, and put a value in quotes if it "
                    + "begins with [ or {.")
        }
    }

    private func text(ofScalar text: String) throws(ValueError) -> String {
        guard !text.unicodeScalars.contains(where: { $0 == "\0" || $0 == "\u{FFFD}" }) else {
            throw ValueError("has a byte that is not text", advice: "Save the file in UTF-8.")
        }
        switch kind {
        case .boolean:
            let word = text.lowercased()
            if ["yes", "y", "on"].contains(word) { return "true" }
            return ["no", "n", "off"].contains(word) ? "false" : text
        case .unsigned: return Self.wholeNumber(text) ?? text
        // etcd reads a duration in a file as nanoseconds.
        case .syntax(.duration): return Self.wholeNumber(text).map { $0 + "ns" } ?? text
        // A list that is folded over several lines has spaces after its commas.
        default: return isList ? text.listItems.joined(separator: ",") : text
        }
    }

    /// Returns the decimal form of a YAML number such as `10_000`, `0x10`, `1e4` or `100.0`.
    private static func wholeNumber(_ text: String) -> String? {
        if let number = GoValue.integer(text) { return String(number) }
        return Double(text).flatMap { Int(exactly: $0) }.map { String($0) }
    }

    /// Whether the value is a comma-separated list.
    private var isList: Bool {
        let endings = ["-urls", "-endpoints", "-allowed-cn", "-allowed-hostname"]
        let names = [
            "initial-cluster", "cors", "cipher-suites", "host-whitelist", "log-output",
            "log-outputs", "log-package-levels", "feature-gates",
        ]
        return names.contains(name) || endings.contains(where: name.hasSuffix)
    }
}
