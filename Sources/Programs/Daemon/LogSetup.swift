import Cluster
import LogOutput
import Logging
import ServerSettings

/// Starts the process's log as the settings say.
enum LogSetup {
    /// Returns the problems of the log's files. The lines then go to standard error.
    ///
    /// `--check` reports to its caller: it creates no file, and shows warnings at any level.
    static func start(_ configuration: ServerConfiguration) -> ConfigurationProblems {
        let (settings, isCheck) = (configuration.log, configuration.isCheckOnly)
        var problems = ConfigurationProblems()
        var sink = LogSink.standardError
        do throws(LogFileError) {
            if isCheck { try check(settings) } else { sink = try open(settings) }
        } catch  where configuration.mode.isLenient {
            sink = LogSink([.stream(.standardError)], format: isCheck ? .text : settings.format)
            problems.warnings.append(
                .unusedSetting("\(error), so it goes to standard error. \(error.advice)"))
        } catch {
            problems.refuse(error.description, advice: error.advice)
        }
        LogOutput.bootstrap(sink: sink)
        let warning = LogLevels.shared.configure(
            level: isCheck ? .info : settings.level, isDebug: configuration.isDebugLogging,
            packageLevels: configuration.logPackageLevels)
        if let warning { Logger(label: "etcdmain").warning("\(warning)") }
        return problems
    }

    private static func check(_ settings: LogSettings) throws(LogFileError) {
        for path in settings.files {
            try LogFile.check(path: path, isRotated: settings.rotation != nil)
        }
    }

    private static func open(_ settings: LogSettings) throws(LogFileError) -> LogSink {
        var outputs: [LogSink.Output] = []
        for output in settings.outputs {
            switch output {
            case .standardOutput: outputs.append(.stream(.standardOutput))
            case .standardError: outputs.append(.stream(.standardError))
            case .file(let path):
                outputs.append(.file(try LogFile(path: path, rotation: settings.rotation)))
            }
        }
        return LogSink(outputs, format: settings.format)
    }
}
