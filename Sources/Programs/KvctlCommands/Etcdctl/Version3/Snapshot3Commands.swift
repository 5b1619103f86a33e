import DataDirTools
import EtcdFiles
import KVClient
import Storage
import StorageIO

/// The group `snapshot`.
enum Snapshot3Commands {
    static let all =
        [Etcdctl3Command("snapshot save FILE", "writes one member's v3 data into a file", save)]
        + offline

    /// The commands that etcdutl has, too.
    static let offline = [
        Etcdctl3Command(
            "snapshot status FILE", "checks a snapshot, and prints its statistics", status),
        Etcdctl3Command(
            "snapshot restore FILE", "creates a data dir for kvd from a snapshot",
            flags: [
                GoFlag(
                    "data-dir", kind: .text(""), usage: "the new data dir; by default NAME.etcd"),
                GoFlag("wal-dir", kind: .text(""), usage: "a separate directory for the log"),
                GoFlag("initial-memory-map-size", kind: .number("0"), usage: "has no effect"),
                GoFlag("name", kind: .text("default"), usage: "the member's name"),
                GoFlag(
                    "initial-cluster", kind: .text("default=http://localhost:2380"),
                    usage: "all members of the new cluster"),
                GoFlag(
                    "initial-cluster-token", kind: .text("etcd-cluster"),
                    usage: "a token that makes the cluster's IDs unique"),
                GoFlag(
                    "initial-advertise-peer-urls", kind: .text(""),
                    usage: "must not be those of another member in --initial-cluster"),
                GoFlag(
                    "bump-revision", kind: .number("0"), usage: "raises the revision by this amount"
                ),
                GoFlag("mark-compacted", usage: "compacts at the raised revision"),
                GoFlag(
                    "skip-hash-check",
                    usage: "accepts a file without a checksum, such as a copied database"),
            ], restore),
    ]

    /// The file gets its name only when it is whole, checked and durable.
    private static func save(_ context: Etcdctl3Context) async throws {
        // etcdctl gives this command no timeout by default.
        let pauseMax = context.flags.isSet("command-timeout") ? nil : Duration.seconds(300)
        let cluster = try Etcdctl3Cluster(context.flags, pauseMax: pauseMax)
        let (path, storage) = (context.arguments[0].text, PosixStorage())
        guard cluster.endpoints.count == 1 else {
            throw Etcdctl3Error(
                "snapshot must be requested to one selected node, "
                    + "not multiple [\(cluster.endpoints.joined(separator: " "))]",
                .interrupted)
        }
        guard try storage.isReplaceable(path) else {
            throw Etcdctl3Error("\(path) is not a regular file. Specify a file name.", .interrupted)
        }
        do {
            let pending = try PendingFile(path, suffix: ".part", storage: storage)
            defer { pending.discard() }
            try await cluster.patiently {
                try await download(from: cluster.client, to: pending.file)
            }
            try pending.sync()
            guard try DatabaseStatus(pending.file.path, storage: storage).hasChecksum else {
                throw Etcdctl3Error("the snapshot is truncated", .interrupted)
            }
            try pending.publish()
        } catch {
            throw Etcdctl3Error(error, .interrupted)
        }
        Console.print("Snapshot saved at \(path)")
        let survey = try? await KeySpaceSurvey.first(like: cluster.client.client.configuration)
        guard await survey?.v2().hasData == true else { return }
        Console.error("the snapshot lacks the v2 keys: `kvctl backup` saves both key spaces")
    }

    private static func download(from client: KVClient.V3, to file: some StorageFile) async throws {
        var count = 0
        for try await piece in client.snapshot() {
            try file.write(piece, at: count)
            count += piece.count
        }
        // An earlier attempt may have written more.
        try file.truncate(sizeBytes: count)
    }

    private static func status(_ context: Etcdctl3Context) async throws {
        let (path, storage) = (context.arguments[0].text, PosixStorage())
        if DatabasePlaceholder.exists(at: path, storage) {
            throw Etcdctl3Error(DatabasePlaceholder.refusal(of: path))
        }
        let status = try DatabaseStatus(path, storage: storage)
        let row = [
            String(status.hash, radix: 16), "\(status.revision)", "\(status.recordCount)",
            TextTable.size(Int64(status.usedBytes)),
        ]
        let json =
            #"{"hash":\#(status.hash),"revision":\#(status.revision),"#
            + #""totalKey":\#(status.recordCount),"totalSize":\#(status.usedBytes)}"#
        try context.output.show(
            TextTable("hash, revision, total keys, total size", [row]), json: json
        ) { lines in
            lines.add("Hash", status.hash)
            lines.add("Revision", status.revision)
            lines.add("Keys", status.recordCount)
            lines.add("Size", status.usedBytes)
        }
    }

    /// A name that was pasted from another host would give two data dirs one member's ID.
    private static func checkName(_ flags: PosixFlags) throws {
        let own = flags.text("initial-advertise-peer-urls").split(separator: ",")
        for pair in flags.text("initial-cluster").split(separator: ",") {
            let parts = pair.split(separator: "=", maxSplits: 1)
            guard parts.count == 2, parts[0] != flags.text("name"), own.contains(parts[1]) else {
                continue
            }
            throw Etcdctl3Error(
                "--initial-cluster gives \(parts[1]) to \(parts[0]), but --name is "
                    + "\(flags.text("name")). Give this member's own name.")
        }
    }

    private static func restore(_ context: Etcdctl3Context) async throws {
        let (flags, storage) = (context.flags, PosixStorage())
        try checkName(flags)
        var restoration = Restoration()
        (restoration.source, restoration.name) = (context.arguments[0].text, flags.text("name"))
        if !flags.bool("skip-hash-check"),
            DatabaseContents.recognizes(restoration.source, storage: storage),
            try !DatabaseStatus(restoration.source, storage: storage).hasChecksum
        {
            throw Etcdctl3Error("snapshot missing hash but --skip-hash-check=false")
        }
        restoration.target =
            flags.text("data-dir").isEmpty ? restoration.name + ".etcd" : flags.text("data-dir")
        if !flags.text("wal-dir").isEmpty { restoration.targetWAL = flags.text("wal-dir") }
        (restoration.initialCluster, restoration.token) = (
            flags.text("initial-cluster"), flags.text("initial-cluster-token")
        )
        (restoration.revisionBump, restoration.marksCompacted) = (
            flags.integer("bump-revision"), flags.bool("mark-compacted")
        )
        // etcdctl reports only to standard error.
        let output = Output { bytes in
            Console.error(String(decoding: bytes, as: UTF8.self), terminator: "")
            return .written
        }
        do throws(DumpError) { _ = try restoration.run(storage, output, Progress(nil)) } catch {
            // kvd-dump has another name for the same option.
            throw Etcdctl3Error("\(error)".replacing("--to ", with: "--data-dir "))
        }
        output.flush()
    }
}
