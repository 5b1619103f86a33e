package import Logging
internal import Synchronization

/// The server's log lines, by default in the format of etcd 2.x.
///
///     2026-11-23 09:54:22.498023 I | etcdserver: published {Name:m1 …} to cluster 7e27… key=value
///     local time, microseconds  level  package: message                                metadata
///
/// Any target logs through a swift-log `Logger` whose label is the line's package. Its
/// `LineLogHandler` checks the package's level (`LogLevels`, one relaxed atomic load), passes the
/// line through the `RepetitionLimit` and hands it to the `LogSink`. The sink formats it
/// (`LogFormat`) and makes one `write(2)` on each `LogStream` and `LogFile`, so lines of several
/// threads never mix. `PUT /config/local/log` changes the levels while the server runs.
///
/// No Foundation here: a log line costs a time zone conversion, one array and a system call.
package enum LogOutput {
    /// Makes every `Logger` created afterwards write to `sink`. Call it once in a process.
    package static func bootstrap(levels: LogLevels = .shared, sink: LogSink = .standardError) {
        processSink.withLock { $0 = sink }
        LoggingSystem.bootstrap { label in
            LineLogHandler(package: label, levels: levels, sink: sink, limit: repetitions)
        }
    }

    /// Writes the counts of lines that were left out. Call it before the process ends.
    package static func flush() {
        processSink.withLock { $0 }.write(repetitions.removeAll())
    }

    private static let processSink = Mutex(LogSink.standardError)

    /// Shared by all loggers that `bootstrap` makes.
    private static let repetitions = RepetitionLimit()

    /// Returns a logger that works without `bootstrap`, for tests and for components that take one.
    package static func logger(
        _ package: String, levels: LogLevels = .shared, sink: LogSink = .standardError,
        limit: RepetitionLimit? = nil
    ) -> Logger {
        Logger(label: package) { label in
            LineLogHandler(package: label, levels: levels, sink: sink, limit: limit)
        }
    }
}
