import DataDirTools
import StorageIO

/// The commands of etcdutl, which work on files.
enum EtcdutlCommands {
    static let all: [Etcdctl3Command] =
        Snapshot3Commands.offline + [
            Etcdctl3Command(
                "hashkv FILE", "prints the hash of a snapshot's history",
                flags: [GoFlag("rev", kind: .number("0"), usage: "the last revision to hash")], hash
            ),
            Etcdctl3Command(
                "defrag", "changes nothing, because kvd has no database file",
                flags: [GoFlag("data-dir", kind: .text(""), usage: "a member's data dir")],
                defragment),
            .version(of: "etcdutl"),
        ]

    static let globalFlags: [GoFlag] = [
        Etcdctl3Output.flag, GoFlag("timeout", kind: .duration("10s"), usage: "has no effect"),
        .help,
    ]

    static let refusals = [
        "backup": "it copies etcd's database file, which kvd does not have. Use `kvd-dump backup`.",
        "bbolt": "kvd has no bbolt file. `kvd-dump` reads its data dirs.",
        "check": "kvd keeps serving v2 keys. `kvd-dump verify` checks a data dir.",
        "migrate": "kvd opens the data dirs of etcd and of earlier versions without a migration.",
    ]

    private static func hash(_ context: Etcdctl3Context) async throws {
        let found = try SnapshotHash(
            context.arguments[0].text, at: context.flags.integer("rev"), PosixStorage())
        let row = ["\(found.hash)", "\(found.revision)", "\(found.compactRevision)"]
        try context.output.show(
            TextTable("hash, hash revision, compact revision", [row]),
            json: #"{"hash":\#(row[0]),"hashRevision":\#(row[1]),"compactRevision":\#(row[2])}"#
        ) { lines in
            lines.add("Hash", found.hash)
            lines.add("Hash revision", found.revision)
            lines.add("Compact revision", found.compactRevision)
        }
    }

    private static func defragment(_ context: Etcdctl3Context) async throws {
        let path = context.flags.text("data-dir")
        guard !path.isEmpty else { throw Etcdctl3Error(#"required flag(s) "data-dir" not set"#) }
        guard try PosixStorage().kind(of: "\(path)/member/snap") == .directory else {
            throw Etcdctl3Error("\(path) has no member/snap. Give a member's --data-dir.")
        }
        Console.error("\(path) is unchanged: kvd needs no defragmentation")
    }
}
