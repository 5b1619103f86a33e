import Addresses
import Cluster
import Platform
import Testing

@testable import ServerSettings

@Suite struct ConfigurationFileTests {
    private struct Refused: Error { let lines: [String] }

    private func read(
        bytes: [UInt8], _ arguments: [String] = [], _ environment: [String: String] = [:]
    ) throws(Refused) -> ServerConfiguration {
        var machine = HostEnvironment(defaultInterface: { "eth0" }, address: { _ in "10.0.0.5" })
        machine.readFile = { _, count in .success(Array(bytes.prefix(count))) }
        let result = Configuration.read(
            arguments: arguments,
            environment: environment.merging(["ETCD_CONFIG_FILE": "f"]) { $1 },
            machine: machine)
        switch result {
        case .run(let configuration): return configuration
        case .exit(let report): throw Refused(lines: report.faults.flatMap(\.notes).map(\.text))
        }
    }

    private func read(_ text: String) throws(Refused) -> ServerConfiguration {
        try read(bytes: Array(text.utf8))
    }

    private func warnings(_ configuration: ServerConfiguration) -> [String] {
        configuration.notes.filter { $0.level == .warning }.map(\.text)
    }

    @Test func readsSectionsListsAliasesAndUnits() throws {
        let file = try read(
            """
            Name: 007
            wal-dir:
            discovery: ''
            snapshot-count: 1_000
            max-wals: 1e1
            strict-reconfig-check: no
            raft-read-timeout: 7000000000
            initial-cluster: >
              007=http://a:1,
              b=http://b:1
            client-transport-security: &tls
              cert-file: c.pem
              key-file: k.pem
              allowed-cn: [x, y]
            peer-transport-security:
              cert-file: p.pem
              <<: *tls
            """)
        #expect(file.name == "007" && file.walDirectory == nil && file.configurationFile == "f")
        #expect(file.snapshotEntryCount == 1000 && file.walFilesMax == 10)
        #expect(!file.refusesUnsafeReconfiguration && file.raftTuning.peerSilenceMax == .seconds(7))
        #expect(file.initialCluster.members.map(\.name) == ["007", "b"])
        #expect(file.clientTLS.certificateFile == "c.pem")
        #expect(file.clientTLS.allowedCommonNames == ["x", "y"])
        #expect(file.peerTLS.certificateFile == "p.pem" && file.peerTLS.keyFile == "k.pem")
        #expect(file.mode.followsEtcd3 && file.mode.healthForm(usesV3: false) == .etcd3)
        #expect(!file.mode.isLenient && warnings(file).isEmpty)
    }

    @Test func theFileReplacesEtcdsFlagsAndYieldsToKvdsOwn() throws {
        let file = try read(
            bytes: Array("name: a\nmax-watchers: 1\nmax-key-bytes: 9".utf8),
            ["--name=b", "--force-new-cluster", "--check", "--max-watchers=2", "--config-file="],
            ["ETCD_DATA_DIR": "/d", "ETCD_MAX_WALS": "many", "KVD_REJOIN": "1"])
        #expect(file.name == "a" && file.dataDirectory == "a.etcd" && !file.forcesNewCluster)
        #expect(file.isCheckOnly && file.rejoins && file.watchersMax == 2 && file.keyBytesMax == 9)
        let ignored = "--name, ETCD_DATA_DIR, ETCD_MAX_WALS, --force-new-cluster ignored"
        #expect(warnings(file).first?.hasPrefix(ignored) == true)
    }

    @Test(arguments: [
        ("", "http://localhost:2379"), ("listen-client-urls: http://[::]:1", "http://10.0.0.5:1"),
        ("listen-client-http-urls: [http://10.0.0.1:1, 'unix:///s']", "http://10.0.0.1:1"),
        (
            "listen-client-urls: http://0.0.0.0:2379\nadvertise-client-urls: http://localhost:2379",
            "http://10.0.0.5:2379"
        ),
    ])
    func hasTheDefaultsOfEtcd3(_ text: String, _ advertised: String) throws {
        let file = try read(text)
        #expect(file.advertisedClientURLs.map(\.description) == [advertised])
        #expect(file.listenPeerURLs.map(\.description) == ["http://localhost:2380"])
        #expect(file.initialCluster.description == "default=http://localhost:2380")
    }

    @Test func warnsOfEachLineThatDoesNotCount() throws {
        let file = try read(
            """
            name: a
            hearbeat-interval: 200
            client-cert-auth: true
            "name": b
            backend-batch-limit: 5
            name: c
            ---
            name: d
            """)
        #expect(file.name == "c" && !file.clientTLS.requiresClientCertificate)
        #expect(
            warnings(file) == [
                "f: the settings end at a line ---, and the rest is unused",
                "f:1: name is unused: a later line repeats it",
                #"f:2: unknown key "hearbeat-interval" is unused (did you mean "#
                    + "heartbeat-interval?)",
                #"f:3: unknown key "client-cert-auth" is unused (did you mean "#
                    + "client-transport-security.client-cert-auth?)",
                "f:4: name is unused: a later line repeats it",
                "f:5: backend-batch-limit has no effect: kvd has no database file to tune or to "
                    + "defragment",
            ])
    }

    private static let laughs = (1...9).reduce("a0: &a0 [x]\n") { text, level in
        text + "a\(level): &a\(level) [\(String(repeating: "*a\(level - 1),", count: 9))]\n"
    }

    private static let faults: [(String, String)] = [
        ("name: a\nmax-wals: five", #"f:2: invalid value "five" for max-wals: parse error"#),
        ("name: a\n  data-dir: b", "f:2: not valid YAML: mapping values are not allowed"),
        ("name: 'a\n\nb: c", "that begins in line 1"),
        ("a: b\ncors: *", "f:2: not valid YAML"),
        ("a: b\n\u{1}", "f:2: not valid YAML: control characters"),
        ("ETCD_NAME=a\nETCD_DEBUG=1", "f:1: the file is not a list of keys and values"),
        ("name: [a, b]", "f:1: name needs one value"),
        ("name: {{ host }}", "f:1: a list or a section is used as a key"),
        ("name: \"a\\0\"", "f:1: name has a byte that is not text"),
        ("\npeer-transport-security: true", "f:2: peer-transport-security is a section"),
        ("\n\nheartbeat-interval: 300", "See heartbeat-interval (f:3)."),
        ("enable-v2: false\nproxy: on", "enable-v2 (f:1) or "),
        ("discovery-config: {client: {endpoints: [a]}}", "no discovery by the v3 API"),
        (laughs + "? *a9\n: x", "f:5: the file has more than 16 levels or 2000 values"),
        (String(repeating: "[", count: 100_000), "f:1: the file has more than 16 levels"),
        (String(repeating: "- ", count: 50_000), "f:1: the file has more than 16 levels"),
        ((0..<400).map { String(repeating: " ", count: $0) + "a:\n" }.joined(), "16 levels"),
        ("a: [" + String(repeating: "x,", count: 2000) + "]", "2000 values"),
        ("name: a\ncors: *none", "f:2: not valid YAML: found undefined alias"),
        ("{name: a", "not valid YAML"),
        (String(repeating: "#", count: 200_000), "f: the file has more than 128 KiB"),
    ]

    @Test(arguments: faults.indices)
    func aFaultNamesItsLine(_ index: Int) {
        let (text, wanted) = Self.faults[index]
        let lines = #expect(throws: Refused.self) { try read(text) }?.lines ?? []
        #expect(lines.contains { $0.contains(wanted) }, "\(lines)")
    }

    @Test(arguments: [
        ("/no/such/file", "No such file"), ("/", "Is a directory"), ("/dev/zero", "KiB"),
    ])
    func aPathWithoutAFileIsAFault(_ path: String, _ wanted: String) {
        let result = Configuration.read(
            arguments: ["--config-file", path], environment: [:], machine: .system { _, _ in false }
        )
        guard case .exit(let report) = result else { return _ = Issue.record("\(result)") }
        #expect(report.code == 1 && report.faults.map { $0.text.contains(wanted) } == [true])
    }

    /// A flag that is added later is reachable, too.
    @Test func everySettingHasAKey() {
        for flag in FlagTable.settings
        where !["check", "config-file", "version", "interface"].contains(flag.name) {
            #expect(FileKeys.flag(for: FileKeys.key(for: flag.name))?.name == flag.name)
        }
    }

    @Test(arguments: 0..<UInt64(30))
    func theWayOfSavingChangesNoValue(seed: UInt64) throws {
        var random = SplitMix64(seed: seed, purpose: 0)
        let pieces = ["a", "é", " ", "#", ": ", "'", "\"", "\\", "*", "[", "null", "-", "0"]
        let value = "x" + (0..<5).map { _ in random.pick(pieces) }.joined() + "x"
        let quoted = random.pick([
            "'\(value.replacing("'", with: "''"))'",
            "\"\(value.replacing("\\", with: "\\\\").replacing("\"", with: "\\\""))\"",
        ])
        let (count, indent) = (
            random.between(1, 99999), random.pick([" ", "    ", "\t", "\u{A0} "])
        )
        let gap = random.pick([" ", "\t", "   ", "\u{A0}"])
        var blocks = [
            ["data-dir:\(gap)\(quoted)"], ["snapshot-count:\(gap)\(count)"], ["wal-dir:"],
            ["# [a comment] & *more*: é"], [indent],
            [
                "peer-transport-security:", "\(indent)key-file:\(gap)\(quoted)",
                "\(indent)auto-tls: on",
            ],
        ]
        blocks.shuffle(using: &random)
        let lines = random.pick([[], ["---"]]) + blocks.joined()
        let end = random.pick(["", " ", "\t", " # why"]) + random.pick(["\n", "\r\n", "\r"])
        let text = lines.joined(separator: end) + random.pick(["", end])
        let units = ("\u{FEFF}" + text).utf16.map { [UInt8($0 >> 8), UInt8($0 & 255)] }
        let bytes = random.pick([
            Array(text.utf8), Array(("\u{FEFF}" + text).utf8), [0x23, 0xE9, 0x0A] + text.utf8,
            units.flatMap { $0 }, units.flatMap { $0.reversed() },
        ])
        let file = try read(bytes: bytes)
        #expect(file.dataDirectory == value && file.snapshotEntryCount == UInt64(count))
        #expect(file.peerTLS.keyFile == value && file.peerTLS.isAutomatic)
        #expect(file.walDirectory == nil && warnings(file).isEmpty)
    }

    @Test func eachMergeCountsAndTheLaterOneFirst() throws {
        let file = try read(
            """
            peer-transport-security:
              <<: {allowed-cn: [x], trusted-ca-file: ca.pem, key-file: old.pem}
              <<: {cert-file: c.pem, key-file: k.pem}
            """)
        #expect(file.peerTLS.allowedCommonNames == ["x"] && file.peerTLS.keyFile == "k.pem")
    }

    @Test func aListedNameIsNotSplitAtItsComma() {
        let refusal = #expect(throws: Refused.self) {
            try read("peer-transport-security: {allowed-cn: ['Acme, Inc']}")
        }
        #expect(refusal?.lines.joined().contains("a name with a comma") == true)
    }
}
