import Cluster
import Testing

@testable import ServerSettings

@Suite struct LenientFlagsTests {
    @Test(arguments: [
        "log-level", "logger", "log-format", "enable-log-rotation", "log-rotation-config-json",
        "raft-read-timeout", "raft-write-timeout", "initial-election-tick-advance",
        "listen-metrics-urls", "socket-reuse-port", "self-signed-cert-validity",
    ])
    func aMalformedValueIsUnusedAndStaysASignOfEtcd3(_ name: String) throws {
        let variable = "ETCD_" + (try #require(FlagTable.flag(name))).environmentSuffix
        for (shown, arguments, environment) in [
            ("--\(name)", ["--\(name)=x"], [:]), (variable, [], [variable: "x"]),
        ] {
            let result = Configuration.read(
                arguments: arguments, environment: environment, machine: HostEnvironment())
            guard case .run(let settings) = result else { return _ = Issue.record("\(result)") }
            #expect(settings.mode.start.flag == shown)
            #expect(settings.notes.contains { $0.text.contains("for \(shown) is unused") })
        }
    }
}
