import Cluster
import Testing
import TextFormats

@testable import ServerSettings

@Suite struct FlagTableTests {
    /// A row that was copied from another one would set the wrong value.
    @Test func aRowIsNamedAfterItsFlag() {
        let rows = Mirror(reflecting: FlagTable.rows).children
        for case (let label, let flag as any TypedFlag) in rows {
            #expect(label?.lowercased() == flag.definition.name.replacing("-", with: ""))
        }
        #expect(FlagTable.settings.count > 100)
    }

    @Test func lenientFlagsAreInTheTable() {
        #expect(LenientFlags.names.allSatisfy { FlagTable.flag($0)?.isOfEtcd3 == true })
    }

    @Test func defaultsAreValid() throws {
        for flag in FlagTable.settings {
            #expect(try flag.canonical(flag.defaultValue) == flag.defaultValue, "\(flag.name)")
        }
    }

    /// Every flag of etcd 2.3.8's table, from `reference/cli.md` §2.
    @Test func containsEveryFlagOfEtcd() {
        let names = """
            name data-dir wal-dir snapshot-count heartbeat-interval election-timeout
            listen-peer-urls listen-client-urls max-snapshots max-wals cors
            initial-advertise-peer-urls initial-cluster initial-cluster-state
            initial-cluster-token advertise-client-urls discovery discovery-fallback
            discovery-proxy discovery-srv strict-reconfig-check proxy proxy-failure-wait
            proxy-refresh-interval proxy-dial-timeout proxy-write-timeout proxy-read-timeout
            cert-file key-file client-cert-auth trusted-ca-file ca-file peer-cert-file
            peer-key-file peer-client-cert-auth peer-trusted-ca-file peer-ca-file debug
            log-package-levels force-new-cluster version enable-pprof experimental-v3demo
            experimental-gRPC-addr experimental-auto-compaction-retention addr bind-addr
            peer-addr peer-bind-addr peers peers-file cluster-active-size cluster-remove-delay
            cluster-sync-interval config force max-result-buffer max-retry-attempts
            peer-heartbeat-interval peer-election-timeout retry-interval snapshot v vv
            """
        for name in names.split(whereSeparator: \.isWhitespace).map(String.init) {
            #expect(FlagTable.flag(name) != nil, "\(name)")
        }
    }

    @Test func helpListsEveryFlagWithin100Columns() {
        let help = UsageText.help
        for flag in FlagTable.all {
            #expect(help.contains(" --\(flag.name)"), "\(flag.name)")
        }
        for line in help.split(separator: "\n") { #expect(line.count <= 100, "\(line)") }
    }

    @Test func versionNamesKvdFirstAndThenEtcd() {
        let lines = ProductVersion.report(calledAs: "/usr/bin/kvd").split(separator: "\n")
        #expect(lines.map { $0.prefix { $0 != ":" } } == ["kvd Version"] + Self.etcdsLines)
        #expect(lines[0] == "kvd Version: \(ProductVersion.own)")
        #expect(lines[1] == "etcd Version: 3.5.30")
        #expect(ProductVersion.report(as: .etcd2).contains("etcd Version: 2.3.8\n"))
    }

    /// Scripts that start `etcd --version` may read the first line only.
    @Test func calledEtcdItKeepsEtcdsOrder() {
        let lines = ProductVersion.report(calledAs: "/usr/local/bin/etcd").split(separator: "\n")
        #expect(lines.map { $0.prefix { $0 != ":" } } == Self.etcdsLines + ["kvd Version"])
    }

    private static let etcdsLines: [Substring] = [
        "etcd Version", "Git SHA", "Go Version", "Go OS/Arch",
    ]

    @Test(arguments: [
        ("nmae", "name"), ("initial-clutser", "initial-cluster"), ("datadir", "data-dir"),
        ("election-timout", "election-timeout"), ("listen-client-url", "listen-client-urls"),
    ])
    func nearestName(_ typed: String, _ meant: String) {
        #expect(NearestName.to(typed) == meant)
    }

    @Test func suggestsNothingForUnrelatedNames() {
        #expect(NearestName.to("xyzzy-plugh") == nil)
        #expect(NearestName.to("") == nil)
    }

    @Test(arguments: [
        ("0", 0), ("10", 10), ("0x1F", 31), ("017", 15), ("0b101", 5), ("0o17", 15),
        ("18446744073709551615", UInt64.max),
    ])
    func parsesNumbersLikeGo(_ text: String, _ number: UInt64) throws {
        #expect(try GoValue.unsigned(text) == number)
    }

    @Test(arguments: [
        ("", "parse error"), ("-1", "parse error"), ("+1", "parse error"), ("1s", "parse error"),
        ("0x", "parse error"), ("08", "parse error"), ("٣", "parse error"),
        ("18446744073709551616", "value out of range"),
    ])
    func badNumbers(_ text: String, _ reason: String) {
        #expect(throws: ValueError(reason)) { try GoValue.unsigned(text) }
    }

    @Test(arguments: [
        ("http://u:p@h:1", "http://u:***@h:1"), ("http://u:p,q@h:1", "http://u:***@h:1"),
        ("http://a:1,http://u:p@b:2", "http://a:1,http://u:***@b:2"),
        ("m=http://a:1/x@y,n=http://b:2", "m=http://a:1/x@y,n=http://b:2"),
    ])
    func hidesPasswords(_ text: String, _ shown: String) {
        #expect(text.withoutPassword == shown)
    }

    @Test(arguments: [
        ("u:p@h:1", "u:***@h:1"), ("http://u:p/q@h:1", "http://u:***@h:1"), ("h:1", "h:1"),
    ])
    func hidesThePasswordOfAnOddURL(_ text: String, _ shown: String) {
        #expect(text.withoutPasswordOfURL == shown)
    }

    @Test func faultsHaveExitCodesAndNotes() {
        let line = ConfigurationError(.commandLine, "text", advice: "Do this.")
        #expect(line.exitCode == 2 && line.notes.isEmpty)
        for stage in [ConfigurationError.Stage.environment, .check, .start] {
            let fault = ConfigurationError(stage, "text", second: "more", advice: "Do this.")
            #expect(fault.exitCode == 1 && fault.notes.count == 3)
            #expect(fault.description == "text. Do this.")
        }
    }
}

extension FlagTable {
    /// The flags that set a value of the server.
    static var settings: [FlagDefinition] {
        Mirror(reflecting: rows).children.compactMap { ($0.value as? any TypedFlag)?.definition }
    }
}
