package import Logging

/// The destination of log lines: their format, and the streams and files that get each of them.
package struct LogSink: Sendable {
    package enum Output: Sendable {
        case stream(LogStream)
        case file(LogFile)
    }

    private let outputs: [Output]
    private let format: LogFormat

    package static let standardError = LogSink([.stream(.standardError)], format: .text)

    package init(_ outputs: [Output], format: LogFormat) {
        (self.outputs, self.format) = (outputs, format)
    }

    /// Makes a sink of text lines on one stream: see `LogStream`.
    package init(descriptor: Int32, journalStream: String? = nil) {
        let stream = LogStream(descriptor: descriptor, journalStream: journalStream)
        self.init([.stream(stream)], format: .text)
    }

    /// Writes a line without time, level and package.
    package func write(_ text: String, level: Logger.Level) {
        write(Array((text + "\n").utf8), level: level)
    }

    func write(_ record: LogRecord) { write(format.line(record), level: record.level) }

    private func write(_ line: [UInt8], level: Logger.Level) {
        for output in outputs {
            switch output {
            case .stream(let stream): stream.write(line, level: level)
            case .file(let file): file.write(line)
            }
        }
    }
}
