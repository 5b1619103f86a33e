package import Logging
internal import Synchronization

/// The log level of every package, shared by all handlers.
///
/// Thread-safe. A handler keeps its package's `Threshold` and reads it with one relaxed atomic
/// load, so a change takes effect at each logger's next line.
package final class LogLevels: Sendable {
    /// The process's levels, the default of `LogOutput.bootstrap`.
    package static let shared = LogLevels()

    private struct State {
        var all: Logger.Level
        var thresholds: [String: Threshold] = [:]
    }

    private let state: Mutex<State>

    package init(_ all: Logger.Level = .info) {
        state = Mutex(State(all: all))
    }

    /// Sets the level of all packages, also of those that log for the first time later. Used by
    /// `PUT /config/local/log` and `--debug`.
    package func setAll(_ level: Logger.Level) {
        state.withLock { state in
            state.all = level
            for threshold in state.thresholds.values { threshold.level = level }
        }
    }

    /// Sets one package's level, or all levels if `package` is `*`.
    package func set(_ package: String, to level: Logger.Level) {
        guard package != "*" else { return setAll(level) }
        threshold(of: package).level = level
    }

    /// Applies `--log-level`, `--debug` and `--log-package-levels`. If the last is malformed, it is
    /// ignored, and the returned warning is to be logged by the package etcdmain.
    package func configure(
        level: Logger.Level = .info, isDebug: Bool, packageLevels: String
    ) -> String? {
        setAll(isDebug ? .debug : level)
        guard !packageLevels.isEmpty else { return nil }
        do throws(LogLevelError) {
            try apply(packageLevels)
            return nil
        } catch {
            return "couldn't parse log level string: \(error), continuing with default levels"
        }
    }

    /// Applies a `--log-package-levels` value. Changes nothing if any part of it is malformed.
    package func apply(_ specification: String) throws(LogLevelError) {
        for (package, level) in try Self.parse(specification) { set(package, to: level) }
    }

    /// Parses `etcdserver=DEBUG,raft=WARNING,*=INFO` into packages and levels, in the given order.
    package static func parse(
        _ specification: String
    ) throws(LogLevelError) -> [(package: String, level: Logger.Level)] {
        var result: [(package: String, level: Logger.Level)] = []
        for setting in specification.split(separator: ",", omittingEmptySubsequences: false) {
            let parts = setting.split(separator: "=", omittingEmptySubsequences: false)
            guard parts.count == 2, !parts[0].isEmpty else {
                throw LogLevelError(code: .notAssignment, text: String(setting))
            }
            guard let level = level(named: parts[1]) else {
                throw LogLevelError(code: .unknownLevel, text: String(parts[1]))
            }
            result.append((String(parts[0]), level))
        }
        return result
    }

    /// Returns the level for one of etcd 2.x's names or letters, in any case, or nil if it is
    /// unknown.
    ///
    /// Source: `reference/client-api.md` §10, `/config/local/log`.
    package static func level(named name: some StringProtocol) -> Logger.Level? {
        switch name.uppercased() {
        case "CRITICAL", "C": .critical
        case "ERROR", "E", "0": .error
        case "WARNING", "W", "1": .warning
        case "NOTICE", "N", "2": .notice
        case "INFO", "I", "3": .info
        case "DEBUG", "D", "4": .debug
        case "TRACE", "T", "5": .trace
        default: nil
        }
    }

    func threshold(of package: String) -> Threshold {
        state.withLock { state in
            if let known = state.thresholds[package] { return known }
            let new = Threshold(state.all)
            state.thresholds[package] = new
            return new
        }
    }

    /// One package's level, in one atomic byte.
    final class Threshold: Sendable {
        private let severity: Atomic<UInt8>

        init(_ level: Logger.Level) { severity = Atomic(Self.byte(level)) }

        var level: Logger.Level {
            get { Self.level(severity.load(ordering: .relaxed)) }
            set { severity.store(Self.byte(newValue), ordering: .relaxed) }
        }

        private static func byte(_ level: Logger.Level) -> UInt8 {
            switch level {
            case .trace: 0
            case .debug: 1
            case .info: 2
            case .notice: 3
            case .warning: 4
            case .error: 5
            case .critical: 6
            }
        }

        private static func level(_ byte: UInt8) -> Logger.Level {
            switch byte {
            case 0: .trace
            case 1: .debug
            case 2: .info
            case 3: .notice
            case 4: .warning
            case 5: .error
            default: .critical
            }
        }
    }
}

/// Why a `--log-package-levels` value is refused.
package struct LogLevelError: Error, Equatable, CustomStringConvertible {
    package enum Code: Sendable {
        case notAssignment
        case unknownLevel
    }

    package let code: Code
    /// The malformed part of the value.
    package let text: String

    package var description: String {
        switch code {
        case .notAssignment:
            "\"\(text)\" is not of the form PACKAGE=LEVEL. Write for example "
                + "\"etcdserver=DEBUG,raft=WARNING\""
        case .unknownLevel:
            "\"\(text)\" is not a log level. Use CRITICAL, ERROR, WARNING, NOTICE, INFO, DEBUG "
                + "or TRACE"
        }
    }
}
