internal import Glibc
internal import Logging
internal import TextFormats

/// The facts of one log line.
struct LogRecord {
    var time: timespec
    var level: Logger.Level
    var package: String
    var message: String
    var metadata: Logger.Metadata = [:]
    /// `Module/File.swift:LINE`, or nil for a count of repetitions.
    var caller: String?
}

/// The form of log lines.
///
///     text      2026-11-23 09:54:22.498023 I | raft: message key=value
///     json      {"level":"info","ts":"2026-11-23T09:54:22.498023Z","logger":"raft",
///                "caller":"Module/File.swift:12","msg":"message","key":"value"}
///     console   ts, level, logger, caller, msg and a JSON object of metadata, with tabs between
///
/// The first is etcd 2's, and the others are those of etcd 3's logger zap.
package enum LogFormat: Sendable {
    case text
    case json
    case console

    /// Returns the line with its newline.
    func line(_ record: LogRecord) -> [UInt8] {
        switch self {
        case .text:
            LogLine(
                time: record.time, level: record.level, package: record.package,
                message: record.message, metadata: record.metadata
            ).bytes
        case .json: Self.json(record) + [UInt8(ascii: "\n")]
        case .console: Self.console(record) + [UInt8(ascii: "\n")]
        }
    }

    private static func json(_ record: LogRecord) -> [UInt8] {
        var object = JSONObject()
        object.string("level", name(of: record.level))
        object.string("ts", timestamp(record.time))
        object.string("logger", record.package)
        object.string("caller", record.caller ?? record.package)
        object.string("msg", record.message)
        add(record.metadata, to: &object)
        return object.bytes
    }

    private static func console(_ record: LogRecord) -> [UInt8] {
        let columns = [
            timestamp(record.time), name(of: record.level), record.package,
            record.caller ?? record.package, GoText.escapingInvisible(record.message),
        ]
        let line = Array(columns.joined(separator: "\t").utf8)
        guard !record.metadata.isEmpty else { return line }
        var object = JSONObject()
        add(record.metadata, to: &object)
        return line + [UInt8(ascii: "\t")] + object.bytes
    }

    private static func add(_ metadata: Logger.Metadata, to object: inout JSONObject) {
        for (key, value) in metadata.sorted(by: { $0.key < $1.key }) {
            object.string(key, "\(value)")
        }
    }

    private static func name(of level: Logger.Level) -> String {
        switch level {
        case .critical: "fatal"
        case .error: "error"
        case .warning: "warn"
        case .notice, .info: "info"
        case .debug, .trace: "debug"
        }
    }

    /// Returns the local time with microseconds, and `Z` or an offset such as `+0100`.
    private static func timestamp(_ time: timespec) -> String {
        let local = CalendarTime(seconds: time.tv_sec, isLocal: true)
        let zone = local.isUTC ? "Z" : local.text("%z")
        let fraction = String(1_000_000 + time.tv_nsec / 1000).dropFirst()
        return "\(local.text("%Y-%m-%dT%H:%M:%S")).\(fraction)\(zone)"
    }
}

/// A second in the local time zone or in UTC.
struct CalendarTime {
    private var fields = tm()

    init(seconds: time_t, isLocal: Bool) {
        var seconds = seconds
        if isLocal { localtime_r(&seconds, &fields) } else { gmtime_r(&seconds, &fields) }
    }

    var isUTC: Bool { fields.tm_gmtoff == 0 }

    /// Returns the time in a short pattern of strftime(3).
    func text(_ pattern: String) -> String {
        var (fields, buffer) = (fields, [CChar](repeating: 0, count: 64))
        let count = strftime(&buffer, buffer.count, pattern, &fields)
        return String(decoding: buffer[..<count].map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}
