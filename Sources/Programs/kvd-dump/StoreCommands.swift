internal import ArgumentParser
internal import DataDirTools

struct SnapshotCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "snap", abstract: "Describe a snapshot, and list its keys.")
    @OptionGroup var files: SourceArguments
    @Flag(help: "List its keys: path, indices, size, expiration.")
    var keys = false
    @OptionGroup var sizes: SizeOptions
    @Flag(help: "One JSON object per line.")
    var json = false

    func run() throws {
        try Console.run { output, progress throws(DumpError) in
            try SnapshotDump.run(
                files.path(), keys: keys, sizesDepth: sizes.value, isJSON: json, Console.storage,
                output, progress)
        }
    }
}

struct StoreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "store", abstract: "List the store at the end of the committed log.",
        discussion: """
            Reads the newest intact snapshot and the later log. It prints the store's paths: a \
            client's /a is /1/a, /0 is the cluster's own, and /2 has the users. The v3 keys \
            follow, in quotes.
            """)
    @OptionGroup var files: SourceArguments
    @OptionGroup var point: RestorePointOptions
    @Option(help: "Only the keys of this API.")
    var api: StoreDump.KeySpace?
    @Option(
        help: """
            Only this path and what is below it: /app, or as the store has it, /1/app. For v3, \
            only keys with this prefix.
            """)
    var path = ""
    @OptionGroup var sizes: SizeOptions
    @Flag(help: "Also print values.")
    var values = false
    @Flag(help: "Values, with objects of Kubernetes as text. --values implies it on a terminal.")
    var decode = false
    @Flag(help: "The same, with the data of Secrets.")
    var showSecrets = false
    @Flag(help: "One JSON object per line.")
    var json = false

    func run() throws {
        try Console.run { output, progress throws(DumpError) in
            var dump = StoreDump()
            (dump.directory, dump.walDirectory) = (try files.path(or: point.archive), files.walDir)
            (dump.restorePoint, dump.archive) = (try point.value(), point.archive)
            (dump.path, dump.showsValues, dump.isJSON) = (
                path, values || decode || showSecrets, json
            )
            dump.display = ValueDisplay(
                isTerminal: Console.printsToTerminal, decodes: decode, showsSecrets: showSecrets)
            (dump.keySpace, dump.sizesDepth) = (api, sizes.value)
            return try dump.run(Console.storage, output, progress)
        }
    }
}

extension StoreDump.KeySpace: ExpressibleByArgument {}

struct SizeOptions: ParsableArguments {
    @Flag(help: "The sizes of v3 keys and their history by prefix, the largest first.")
    private var sizes = false
    @Option(help: "For --sizes: how many names, separated by slashes, a prefix has.")
    private var depth = 2

    var value: Int? { sizes ? depth : nil }

    func validate() throws {
        guard depth >= 0 else { throw ValidationError("--depth cannot be negative.") }
    }
}

struct BackupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Write a member's store into one file.",
        discussion: """
            As of the last index that is known to be committed. Only reads the member's files, \
            which may be in use. `kvd-dump verify FILE` checks the backup, `kvd-dump restore` \
            makes a new cluster of it.
            """)
    @OptionGroup var files: SourceArguments
    @OptionGroup var target: TargetOption
    @OptionGroup var point: RestorePointOptions
    @Flag(help: "Print the result as one JSON object.")
    var json = false

    func run() throws {
        try Console.run { output, progress throws(DumpError) in
            var backup = Backup()
            (backup.directory, backup.walDirectory) = (
                try files.path(or: point.archive), files.walDir
            )
            backup.file = target.path
            (backup.archive, backup.restorePoint) = (point.archive, try point.value())
            backup.isJSON = json
            return try backup.run(Console.storage, output, progress)
        }
    }
}

struct RestoreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Make the data dir of a new cluster's member.",
        discussion: """
            Run it once for each member, with the same source and --initial-cluster, then start \
            kvd on each with that --data-dir and --name. The new cluster is a new history: members \
            of the old one cannot join it by mistake. v2 keys keep their expiration times. \
            The source may also be a file of `etcdctl snapshot save`, or the database of an etcd 3.
            """)
    @OptionGroup var files: SourceArguments
    @OptionGroup var point: RestorePointOptions
    @OptionGroup var target: TargetOption
    @Option(help: "This member's name in --initial-cluster.")
    var name = "default"
    @Option(help: "All members of the new cluster: NAME=PEERURL,NAME=PEERURL,….")
    var initialCluster: String
    @Option(help: "A token that makes the new cluster's IDs unique.")
    var initialClusterToken = Restoration().token
    @Option(
        help: """
            Raise the v3 revision by this, beyond what clients have seen since the source was \
            made; repeatedly, if the archive has seen more. Needs --mark-compacted.
            """)
    var bumpRevision: Int64 = 0
    @Flag(help: "Compact at the raised revision, so that v3 watchers and caches reload.")
    var markCompacted = false
    @Flag(name: .customLong("drop-v3"), help: "Restore the v2 keys alone.")
    var dropsV3 = false
    @Option(help: "Whether to join the archive's restored cluster or begin a new history.")
    var history: Restoration.HistoryChoice?

    func run() throws {
        try Console.run { output, progress throws(DumpError) in
            var restoration = Restoration()
            (restoration.source, restoration.walDirectory) = (
                try files.path(or: point.archive), files.walDir
            )
            (restoration.archive, restoration.restorePoint) = (point.archive, try point.value())
            (restoration.target, restoration.name) = (target.path, name)
            (restoration.initialCluster, restoration.history) = (initialCluster, history)
            (restoration.token, restoration.dropsV3) = (initialClusterToken, dropsV3)
            (restoration.revisionBump, restoration.marksCompacted) = (bumpRevision, markCompacted)
            return try restoration.run(Console.storage, output, progress)
        }
    }
}

extension Restoration.HistoryChoice: ExpressibleByArgument {}

/// The point of the log at which a command takes the store.
struct RestorePointOptions: ParsableArguments {
    @Option(help: "As of this entry of the log.")
    var atIndex: UInt64?
    @Option(help: "As of this time: RFC 3339, Unix seconds, or '10 minutes ago'.")
    var atTime: String?
    @Option(help: "As of this revision of the v3 store.")
    var atRevision: Int64?
    @Option(help: "The --wal-archive directory. It needs no other source.")
    var archive: String?

    func value() throws(DumpError) -> RestorePoint {
        try RestorePoint(index: atIndex, time: atTime, revision: atRevision)
    }
}

struct ExportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export", abstract: "Make a data dir that etcd 2.3 opens, for a rollback.",
        discussion: """
            Stop kvd first: what it writes later is not in the export. Then start etcd 2.3 on the \
            new dir with the flags that kvd had. Ids, members, term and vote stay.
            """)
    @OptionGroup var files: SourceArguments
    @OptionGroup var target: TargetOption
    @Flag(name: .customLong("drop-v3"), help: "Export the v2 keys even if there is v3 data.")
    var dropsV3 = false

    func run() throws {
        try Console.run { output, progress throws(DumpError) in
            var export = EtcdExport()
            (export.directory, export.walDirectory) = (try files.path(), files.walDir)
            (export.target, export.dropsV3) = (target.path, dropsV3)
            return try export.run(Console.storage, output, progress)
        }
    }
}
