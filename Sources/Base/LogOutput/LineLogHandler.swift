package import Logging
internal import TextFormats

/// Writes a logger's events as lines. Each `Logger` has one, created by `LogOutput`.
///
/// The logger's label is the package in the line. The level comes from `LogLevels`, unless
/// `logLevel` was set on this logger.
package struct LineLogHandler: LogHandler {
    package var metadata: Logger.Metadata = [:]
    package var metadataProvider: Logger.MetadataProvider?

    private let package: String
    private let sink: LogSink
    private let threshold: LogLevels.Threshold
    private let limit: RepetitionLimit?
    private var ownLevel: Logger.Level?

    /// A message can quote a client's text of any size.
    private static let messageBytesMax = 16 << 10

    /// - Parameter limit: nil writes every repetition.
    package init(package: String, levels: LogLevels, sink: LogSink, limit: RepetitionLimit?) {
        self.package = package
        self.sink = sink
        self.limit = limit
        threshold = levels.threshold(of: package)
    }

    package var logLevel: Logger.Level {
        get { ownLevel ?? threshold.level }
        set { ownLevel = newValue }
    }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        var shown = metadata
        if let provided = metadataProvider?.get() { shown.merge(provided) { _, new in new } }
        if let own = event.metadata { shown.merge(own) { _, new in new } }
        if let error = event.error { shown["error"] = "\(error)" }
        let message = event.message.description.cut(toBytes: Self.messageBytesMax)
        let line = RepetitionLimit.Line(level: event.level, package: package, message: message)
        let caller = "\(event.file):\(event.line)"
        guard let limit else { return sink.write(line, metadata: shown, caller: caller) }
        let decision = limit.admit(line)
        sink.write(decision.overdue)
        if let omission = decision.omission {
            sink.write(line, omission, metadata: shown, caller: caller)
        }
    }
}

extension LogSink {
    fileprivate func write(
        _ line: RepetitionLimit.Line, _ omission: RepetitionLimit.Omission = .init(),
        metadata: Logger.Metadata, caller: String? = nil
    ) {
        let record = LogRecord(
            time: LogLine.now(), level: line.level, package: line.package,
            message: line.message + omission.note, metadata: metadata, caller: caller)
        write(record)
    }

    func write(_ overdue: [(line: RepetitionLimit.Line, omission: RepetitionLimit.Omission)]) {
        for (line, omission) in overdue { write(line, omission, metadata: [:]) }
    }
}
