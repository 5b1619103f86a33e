import Addresses
import Cluster
import Testing

@testable import ServerSettings

/// The cases of `Fixtures/cli`: a command line and environment, and the expected results.
@Suite struct CommandLineTests {
    @Test(arguments: try CommandLineCase.all())
    func golden(_ expected: CommandLineCase) throws {
        let result = Configuration.read(
            arguments: expected.arguments, environment: expected.environment,
            machine: expected.machine)
        switch result {
        case .exit(let report):
            #expect(report.code == expected.exitCode)
            #expect(Self.kind(ofOutput: report.standardOutput) == expected.standardOutput)
            #expect(report.standardErrorLines == expected.standardError)
            #expect(report.notes.map(\.description) == expected.log)
            #expect(expected.fields.isEmpty && expected.start == nil)
        case .run(let configuration):
            try #require(expected.exitCode == nil)
            #expect(configuration.notes.map(\.description) == expected.log)
            let fields = Self.fields(of: configuration)
            for (name, value) in expected.fields {
                #expect(fields[name] == value, "field \(name)")
            }
            if let start = expected.start {
                let findings = configuration.findings(expected.machine)
                #expect(findings.notes.map(\.description) == start)
            }
        }
    }

    @Test func findsAllCases() throws {
        #expect(try CommandLineCase.all().count >= 60)
    }

    private static func kind(ofOutput text: String) -> String {
        switch text {
        case UsageText.usage: "usage"
        case UsageText.help: "help"
        case ProductVersion.report(): "version"
        default: text
        }
    }

    private static func describe(_ archive: ArchiveSettings?) -> String {
        guard let archive else { return "none" }
        let retention = archive.retention?.description ?? "ever"
        let command = archive.command ?? "no command"
        return "\(archive.directory), every \(archive.interval), for \(retention), by \(command)"
    }

    /// Returns every field that a fixture may name, as text.
    private static func fields(of configuration: ServerConfiguration) -> [String: String] {
        let proxy = configuration.proxy
        var fields: [String: String] = [
            "name": configuration.name,
            "isCheckOnly": "\(configuration.isCheckOnly)",
            "dataDirectory": configuration.dataDirectory,
            "isDataDirectoryDefault": "\(configuration.isDataDirectoryDefault)",
            "walDirectory": text(configuration.walDirectory),
            "snapshotEntryCount": "\(configuration.snapshotEntryCount)",
            "heartbeatInterval": "\(configuration.heartbeatInterval)",
            "electionTimeout": "\(configuration.electionTimeout)",
            "electionTicks": "\(configuration.electionTicks)",
            "listenPeerURLs": joined(configuration.listenPeerURLs),
            "listenClientURLs": joined(configuration.listenClientURLs),
            "snapshotFilesMax": "\(configuration.snapshotFilesMax)",
            "walFilesMax": "\(configuration.walFilesMax)",
            "allowedOrigins": configuration.allowedOrigins.origins.sorted().joined(separator: ","),
            "historyEventsCount": "\(configuration.historyEventsCount)",
            "historyBytesMax": "\(configuration.historyBytesMax)",
            "requestBytesMax": "\(configuration.requestBytesMax)",
            "keyBytesMax": "\(configuration.keyBytesMax)",
            "connectionsMax": text(configuration.connectionsMax),
            "watchersMax": text(configuration.watchersMax),
            "snapshotLogBytes": "\(configuration.snapshotLogBytes)",
            "verifyEntryCount": "\(configuration.verifyEntryCount)",
            "scrubInterval": text(configuration.scrubInterval, else: "never"),
            "walArchive": describe(configuration.archive),
            "rejoins": "\(configuration.rejoins)",
            "advertisedPeerURLs": joined(configuration.advertisedPeerURLs),
            "advertisedClientURLs": joined(configuration.advertisedClientURLs),
            "bootstrap": "\(configuration.bootstrap)",
            "initialCluster": configuration.initialCluster.description,
            "initialClusterState": configuration.initialClusterState.rawValue,
            "clusterToken": configuration.clusterToken,
            "discoveryFallback": configuration.discoveryFallback.rawValue,
            "discoveryProxy": text(configuration.discoveryProxy),
        ]
        fields["dnsServer"] = text(configuration.dnsServer)
        fields["service"] = configuration.discoveryService.map { service in
            let time = service.tokenTTL.map { "\($0)" } ?? "for ever"
            return "\(time), \(service.advertisedURL.map { "\($0)" } ?? "as asked")"
        }
        fields["strict"] = "\(configuration.refusesUnsafeReconfiguration)"
        fields["forcesNewCluster"] = "\(configuration.forcesNewCluster)"
        fields["proxy"] = proxy.mode.rawValue
        fields["proxyWaits"] = "\(proxy.failureWait) \(proxy.refreshInterval)"
        fields["proxyDialTimeout"] = text(proxy.dialTimeout)
        fields["proxyWriteTimeout"] = text(proxy.writeTimeout)
        fields["proxyReadTimeout"] = text(proxy.readTimeout)
        fields["clientTLS"] = describe(configuration.clientTLS)
        fields["peerTLS"] = describe(configuration.peerTLS)
        fields["debug"] = "\(configuration.isDebugLogging)"
        fields["logPackageLevels"] = configuration.logPackageLevels
        fields["set"] = configuration.setFlags.sorted().joined(separator: " ")
        return fields
    }

    private static func text(_ value: (some Any)?, else absent: String = "none") -> String {
        value.map { "\($0)" } ?? absent
    }

    private static func joined(_ urls: [EndpointURL]) -> String {
        urls.map(\.description).joined(separator: ",")
    }

    private static func describe(_ tls: TLSSettings) -> String {
        let trusted = tls.trustedCAFiles.isEmpty ? nil : tls.trustedCAFiles.joined(separator: ",")
        let files = [tls.certificateFile, tls.keyFile, trusted]
        let names = files.map { $0 ?? "none" }.joined(separator: " ")
        return "\(names) \(tls.requiresClientCertificate)\(tls.isAutomatic ? " auto" : "")"
    }
}
