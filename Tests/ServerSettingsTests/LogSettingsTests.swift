import LogOutput
import Testing

@testable import ServerSettings

@Suite struct LogSettingsTests {
    private static let cases: [(String, LogFormat, [LogSettings.Output])] = [
        ("--log-level=warn", .text, [.standardError]),
        ("--log-output=stdout", .text, [.standardOutput]),
        ("--logger=zap", .json, [.standardError]),
        ("--log-format=console", .console, [.standardError]),
        ("--log-outputs=systemd/journal", .json, [.standardError]),
        ("--log-outputs=stderr,a.log,default", .json, [.standardError, .file("a.log")]),
        ("--log-outputs=a.log --logger=capnslog", .text, [.file("a.log")]),
    ]

    @Test(arguments: cases)
    func flagsSelectTheFormatAndTheOutputs(
        _ flags: String, _ format: LogFormat, _ outputs: [LogSettings.Output]
    ) {
        let result = Configuration.read(
            arguments: flags.split(separator: " ").map(String.init), environment: [:],
            machine: HostEnvironment())
        guard case .run(let configuration) = result else { return _ = Issue.record("\(result)") }
        #expect(configuration.log.format == format && configuration.log.outputs == outputs)
    }

    @Test func readsTheRotation() throws {
        let rotation = try LogSettings.rotation(
            parsing: #"{"MaxSize": 2, "maxage": 0, "maxbackups": 3, "compress": true}"#)
        #expect(rotation.bytesMax == 2 << 20 && rotation.daysMax == nil && rotation.backupsMax == 3)
        #expect(rotation.compresses && !rotation.usesLocalTime)
    }

    @Test(arguments: ["{maxsize: 1}", "[]", #"{"maxsize": "1"}"#, #"{"compress": 1}"#])
    func refusesAMalformedRotation(_ text: String) {
        #expect(throws: ValueError.self) { try LogSettings.rotation(parsing: text) }
    }
}
