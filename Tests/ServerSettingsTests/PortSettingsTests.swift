import Addresses
import Cluster
import Testing

@testable import ServerSettings

@Suite struct PortSettingsTests {
    private static let machine = HostEnvironment(holdsMember: { _, _ in false })

    private func read(_ line: String) throws -> ServerConfiguration {
        let result = Configuration.read(
            arguments: line.split(separator: " ").map(String.init), environment: [:],
            machine: Self.machine)
        var found: ServerConfiguration?
        if case .run(let configuration) = result { found = configuration }
        return try #require(found, "\(result)")
    }

    private func faults(_ line: String) throws -> [String] {
        try read(line).findings(Self.machine).faults.map(\.text)
    }

    @Test(arguments: [
        ("--max-request-bytes=2000", 2000), ("--max-request-bytes=0", 1024),
        ("--max-request-bytes=2000 --enable-v2", 10 << 20),
        ("--max-request-bytes=2000 --compatibility=etcd3", 10 << 20),
        ("--max-request-bytes=2000 --enable-v2 --compatibility=etcd2", 2000),
        ("--max-request-bytes=33554432 --enable-v2", 32 << 20),
        ("--max-request-bytes=2147483648 --enable-v2", 128 << 20),
    ])
    func theRequestLimitOfEtcd3DoesNotLowerThatOfForms(_ line: String, _ limit: Int) throws {
        #expect(try read(line).formBytesMax == limit)
    }

    @Test func onlyFlagsThatDoMoreThanTuneOrLogAreDecisive() throws {
        let start = try read("--logger=zap").mode.start
        #expect(start.flag == "--logger" && start.decisiveFlag == nil && start.setting == nil)
        #expect(try read("--enable-v2").mode.start.decisiveFlag == "--enable-v2")
        #expect(try read("--compatibility=etcd2").mode.start.setting == .etcd2)
    }

    @Test func refusesPortsThatCannotWork() throws {
        #expect(try faults("--listen-metrics-urls= --listen-client-http-urls=") == [])
        #expect(
            try faults("--listen-client-http-urls=http://localhost:2379")
                == ["--listen-client-urls and --listen-client-http-urls both have localhost:2379"])
        #expect(try faults("--listen-metrics-urls=https://localhost:2381 --auto-tls") == [])
    }

    @Test(arguments: ["http://localhost:4001", "https://localhost:2381"])
    func aMetricsURLThatCannotWorkIsAFaultOnlyInAFile(_ url: String) throws {
        var configuration = try read("--listen-metrics-urls=\(url),http://localhost:1")
        #expect(configuration.findings(Self.machine).faults.isEmpty)
        #expect(configuration.ports.metricsURLs.map(\.description) == ["http://localhost:1"])
        #expect(configuration.notes.contains { $0.text.contains("\(url) is unused") })
        configuration.mode.start.hasConfigurationFile = true
        configuration.ports.metricsURLs = [try EndpointURL(url)]
        configuration.dropUnusableMetricsURLs()
        #expect(configuration.findings(Self.machine).faults.count == 1)
    }
}
