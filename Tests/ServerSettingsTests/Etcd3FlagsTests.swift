import Cluster
import Foundation
import Testing

@testable import ServerSettings

/// Holds kvd to `Fixtures/cli/etcd3.tsv`, the list of the flags of etcd 3.4 to 3.7.
@Suite struct Etcd3FlagsTests {
    struct Row: CustomStringConvertible {
        let name: String
        let isBoolean: Bool
        let outcome: String
        let value: String
        let key: String

        var description: String { name }
        var argument: String { "--\(name)=\(value)" }
    }

    private static func rows(_ outcome: String? = nil) throws -> [Row] {
        let text = try String(
            contentsOf: CommandLineCase.folder.appending(path: "etcd3.tsv"), encoding: .utf8)
        return text.split(separator: "\n").filter { !$0.hasPrefix("#") }.map { line in
            let fields = line.split(separator: "\t").map(String.init)
            return Row(
                name: fields[0], isBoolean: fields[2] == "bool", outcome: fields[3],
                value: fields[4], key: fields[5] == "-" ? fields[0] : fields[5])
        }.filter { outcome == nil || $0.outcome == outcome }
    }

    /// Other flags have an effect only together with these.
    private static let base = [
        "--enable-v2", "--enable-log-rotation", "--advertise-client-urls=http://10.0.0.1:2379",
        "--initial-advertise-peer-urls=http://10.0.0.1:2380",
    ]
    private static let plain = read([]).map(settings)

    private static func read(_ arguments: [String]) -> ServerConfiguration? {
        let result = Configuration.read(
            arguments: base + arguments, environment: [:], machine: HostEnvironment())
        guard case .run(let configuration) = result else { return nil }
        return configuration
    }

    /// Returns the configuration without the parts that any flag changes.
    private static func settings(_ configuration: ServerConfiguration) -> ServerConfiguration {
        var settings = configuration
        (settings.notes, settings.setFlags) = ([], [])
        (settings.mode.start.flag, settings.mode.start.decisiveFlag) = ("", "")
        return settings
    }

    @Test func everyFlagHasEtcdsSyntaxAndItsKeyInAFile() throws {
        for row in try Self.rows() {
            #expect(FlagTable.flag(row.name)?.isBooleanLike == row.isBoolean, "\(row)")
            if row.outcome != "other" { #expect(FileKeys.flag(for: row.key)?.name == row.name) }
        }
    }

    @Test(arguments: try rows("works"))
    func aFlagThatWorksChangesTheSettings(_ row: Row) throws {
        let changed = try #require(Self.read([row.argument]))
        #expect(try Self.settings(changed) != #require(Self.plain))
    }

    @Test(arguments: try rows("refused"))
    func aRefusedFlagEndsTheStart(_ row: Row) {
        #expect(Self.read([row.argument]) == nil)
    }

    /// The manual's table has the same reasons: see `ConfigurationPageTests`.
    @Test func eachOtherFlagIsAcceptedWithItsReason() throws {
        let rows = try Self.rows("unused")
        let configuration = try #require(Self.read(rows.map(\.argument)))
        #expect(Self.settings(configuration) == Self.plain)
        for row in rows {
            let warning = "flag \"-\(row.name)\" has no effect: "
            #expect(configuration.notes.contains { $0.text.hasPrefix(warning) }, "\(row)")
        }
    }

    @Test(arguments: [
        "--experimental-initial-corrupt-check=true "
            + "--experimental-watch-progress-notify-interval=5s",
        "--feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=5s",
    ])
    func takesTheFlagsOfKubeadm(_ ofVersion: String) throws {
        let flags = """
            --name=node --data-dir=/var/lib/etcd --snapshot-count=10000
            --initial-cluster=node=https://10.0.0.1:2380 --listen-peer-urls=https://10.0.0.1:2380
            --initial-advertise-peer-urls=https://10.0.0.1:2380
            --listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379
            --advertise-client-urls=https://10.0.0.1:2379
            --listen-metrics-urls=http://127.0.0.1:2381 --cert-file=c --key-file=k
            --trusted-ca-file=t --client-cert-auth=true --peer-cert-file=c --peer-key-file=k
            --peer-trusted-ca-file=t --peer-client-cert-auth=true \(ofVersion)
            """
        let configuration = try #require(
            Self.read(flags.split(whereSeparator: \.isWhitespace).map(String.init)))
        #expect(configuration.findings(HostEnvironment()).notes.isEmpty)
    }
}
