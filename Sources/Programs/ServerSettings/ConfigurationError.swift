internal import Cluster
internal import TextFormats

/// A mistake in the command line, the environment or the configuration file.
package struct ConfigurationError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The phase in which etcd detects the fault. It determines how the fault is reported.
    package enum Stage: Sendable {
        /// Reading the command line: a plain line, then the usage. Exit code 2.
        case commandLine
        /// Reading the environment or the file: a critical log line. Exit code 1.
        case environment
        /// Checking the values: `error verifying flags, …`. Exit code 1.
        case check
        /// Setting up the member: a critical log line. Exit code 1.
        case start
    }

    package let stage: Stage
    /// etcd's text.
    package let text: String
    /// etcd's second line, if it writes one.
    package let secondText: String?
    package let advice: String?
    /// The flag whose value is missing or wrong because of the fault.
    let flag: String?
    /// Log lines that replace those made from the texts.
    private let ownNotes: [ConfigurationNote]?
    /// A sentence that names the lines of the configuration file.
    var places: String?

    package init(
        _ stage: Stage, _ text: String, second: String? = nil, advice: String? = nil,
        flag: String? = nil
    ) {
        self.stage = stage
        self.text = text
        secondText = second
        self.advice = advice
        self.flag = flag
        ownNotes = nil
    }

    /// A fault of a first start, with its log lines.
    init(_ fault: BootstrapError, notes: [ConfigurationNote]) {
        (stage, text, advice) = (.start, fault.description, fault.advice)
        (secondText, flag) = (nil, nil)
        ownNotes = notes
    }

    package var description: String { advice.map { "\(text). \($0)" } ?? text }

    package var exitCode: Int32 { stage == .commandLine ? 2 : 1 }

    /// The log lines that report the fault. Empty for the command line, whose faults are plain
    /// lines.
    package var notes: [ConfigurationNote] {
        notesOfTexts + (places.map { [ConfigurationNote(.info, $0)] } ?? [])
    }

    private var notesOfTexts: [ConfigurationNote] {
        if let ownNotes { return ownNotes }
        var notes: [ConfigurationNote]
        switch stage {
        case .commandLine: return []
        case .environment, .start: notes = [ConfigurationNote(.critical, text)]
        case .check:
            let line = "error verifying flags, \(text). See 'kvd --help'."
            notes = [ConfigurationNote(.error, line)]
        }
        if let secondText { notes.append(ConfigurationNote(.error, secondText)) }
        if let advice { notes.append(ConfigurationNote(.info, advice)) }
        return notes
    }
}

extension ConfigurationError {
    static func unknownFlag(_ name: String, nearest: String?) -> ConfigurationError {
        ConfigurationError(
            .commandLine, "flag provided but not defined: -\(name)",
            advice: nearest.map { "Did you mean -\($0)?" }, flag: nearest)
    }

    static func badFlagSyntax(_ word: String) -> ConfigurationError {
        ConfigurationError(.commandLine, "bad flag syntax: \(word)")
    }

    static func missingArgument(_ flag: String) -> ConfigurationError {
        ConfigurationError(.commandLine, "flag needs an argument: -\(flag)", flag: flag)
    }

    static func badValue(_ value: String, flag: String, _ error: ValueError) -> ConfigurationError {
        let isBoolean = FlagTable.flag(flag)?.kind == .boolean
        let what =
            isBoolean
            ? "invalid boolean value \(value.quotedAsGo) for -\(flag)"
            : "invalid value \(value.quotedAsGo) for flag -\(flag)"
        return ConfigurationError(
            .commandLine, "\(what): \(error.reason)", advice: error.advice, flag: flag)
    }

    static func badVariable(
        _ key: String, value: String, flag: String, _ error: ValueError
    ) -> ConfigurationError {
        ConfigurationError(
            .environment, "invalid value \(value.quotedAsGo) for \(key): \(error.reason)",
            advice: error.advice, flag: flag)
    }
}
