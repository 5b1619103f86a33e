package import LogOutput
package import Logging
internal import TextFormats

/// The level, the form and the destinations of the log.
package struct LogSettings: Equatable, Sendable {
    package enum Output: Hashable, Sendable {
        case standardOutput
        case standardError
        case file(String)

        /// Under systemd, standard error leads to the journal.
        fileprivate init(named name: String) {
            switch name {
            case "stdout", "/dev/stdout": self = .standardOutput
            case "default", "stderr", "/dev/stderr", "systemd/journal": self = .standardError
            default: self = .file(name.hasPrefix("file:///") ? String(name.dropFirst(7)) : name)
            }
        }
    }

    package let level: Logger.Level
    package let format: LogFormat
    /// At least one, and none twice.
    package let outputs: [Output]
    /// nil to let files grow.
    package let rotation: LogRotation?

    package var files: [String] {
        outputs.compactMap { if case .file(let path) = $0 { path } else { nil } }
    }

    /// The lines are those of etcd 2, unless a setting needs etcd 3's logger zap.
    init(_ values: FlagValues) {
        level = (try? Self.level(named: values.logLevel)) ?? .info
        let given = [values.logOutputs, values.logOutput]
        let names = given.first { !$0.isEmpty && $0 != ["default"] } ?? ["default"]
        var seen: Set<Output> = []
        outputs = names.map(Output.init(named:)).filter { seen.insert($0).inserted }
        let needsZap =
            !values.logFormat.isEmpty
            || names.contains { !["default", "stdout", "stderr"].contains($0) }
        let isZap = values.logger.isEmpty ? needsZap : values.logger == "zap"
        format = !isZap ? .text : values.logFormat == "console" ? .console : .json
        rotation =
            values.enableLogRotation
            ? (try? Self.rotation(parsing: values.logRotationConfigJson)) ?? LogRotation() : nil
    }

    var notes: [ConfigurationNote] {
        guard rotation != nil, files.isEmpty else { return [] }
        let text = "enable-log-rotation has no effect: log-outputs names no file"
        return [ConfigurationNote(.warning, "flags", text)]
    }

    static func level(named name: String) throws(ValueError) -> Logger.Level {
        switch name.lowercased() {
        case "debug": return .debug
        case "info": return .info
        case "warn", "warning": return .warning
        case "error": return .error
        case "dpanic", "panic", "fatal": return .critical
        default:
            throw ValueError(
                "unrecognized level", advice: "Use debug, info, warn, error, panic or fatal.")
        }
    }

    static func rotation(parsing text: String) throws(ValueError) -> LogRotation {
        var rotation = LogRotation()
        do throws(JSONError) {
            let json = try JSONValue(parsing: Array(text.utf8))
            guard case .object = json else {
                throw JSONError(.unexpectedByte(text.utf8.first ?? 0), at: 0)
            }
            // 0 selects the default. The upper bound keeps products within an Int.
            func number(_ key: String) throws(JSONError) -> Int? {
                let number = try json.unsigned(key)
                return number == 0 ? nil : Int(min(number, 1 << 30))
            }
            func flag(_ key: String) throws(JSONError) -> Bool {
                guard let value = json[key] else { return false }
                if case .bool(let isSet) = value { return isSet }
                throw JSONError(.wrongType(expected: "true or false", field: key), at: 0)
            }
            if let megabytes = try number("maxsize") { rotation.bytesMax = megabytes << 20 }
            (rotation.daysMax, rotation.backupsMax) = try (number("maxage"), number("maxbackups"))
            (rotation.usesLocalTime, rotation.compresses) = try (
                flag("localtime"), flag("compress")
            )
        } catch {
            throw ValueError(
                error.description,
                advice: #"Write it like '{"maxsize": 100, "maxbackups": 5, "compress": true}'."#)
        }
        return rotation
    }
}
