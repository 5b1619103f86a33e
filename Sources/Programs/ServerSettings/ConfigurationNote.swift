/// A log line from before logging starts. The caller writes it later.
package struct ConfigurationNote: Equatable, Sendable, CustomStringConvertible {
    package enum Level: String, Sendable {
        case critical = "C"
        case error = "E"
        case warning = "W"
        case notice = "N"
        case info = "I"
    }

    package let level: Level
    /// The package in the log line: the logger's label.
    package let package: String
    package let text: String
    /// The line is written at any log level.
    package private(set) var isAlwaysLogged = false

    package init(_ level: Level, _ package: String, _ text: String) {
        (self.level, self.package, self.text) = (level, package, text)
    }

    /// A line of the package etcdmain.
    init(_ level: Level, _ text: String) {
        self.init(level, "etcdmain", text)
    }

    /// A warning that kvd does not do what a setting asks for. No log level hides it, because the
    /// setting may be meant to keep callers out.
    package static func unusedSetting(_ text: String) -> ConfigurationNote {
        var note = ConfigurationNote(.warning, "flags", text)
        note.isAlwaysLogged = true
        return note
    }

    /// The log line without its time.
    package var description: String { "\(level.rawValue) | \(package): \(text)" }
}
