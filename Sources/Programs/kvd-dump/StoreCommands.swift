internal import ArgumentParser
internal import DataDirTools

struct SnapshotCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "snap", abstract: "Say what a snapshot is of, and list its keys.")
    @OptionGroup var files: SourceArguments
    @Flag(help: "List its keys: path, indices, size, expiration.")
    var keys = false
    @Flag(help: "One JSON object a line.")
    var json = false

    func run() throws {
        try Console.run { output, progress throws(DumpError) in
            try SnapshotDump.run(
                files.directory, keys: keys, isJSON: json, Console.storage, output, progress)
        }
    }
}

struct StoreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "store", abstract: "List the store at the end of the committed log.",
        discussion: """
            From the newest whole snapshot and the log behind it. It prints the store's paths: a \
            client's /a is /1/a, /0 is the cluster's own, and /2 has the users.
            """)
    @OptionGroup var files: SourceArguments
    @OptionGroup var point: RestorePointOptions
    @Option(help: "Only this path and what is below it: /app, or as the store has it, /1/app.")
    var path = ""
    @Flag(help: "Values too.")
    var values = false
    @Flag(help: "One JSON object a line.")
    var json = false

    func run() throws {
        try Console.run { output, progress throws(DumpError) in
            var dump = StoreDump()
            (dump.directory, dump.walDirectory) = (files.directory, files.walDir)
            (dump.restorePoint, dump.archive) = (try point.value(), point.archive)
            (dump.path, dump.showsValues, dump.isJSON) = (path, values, json)
            return try dump.run(Console.storage, output, progress)
        }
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
    @Flag(help: "Say what was written as one JSON object.")
    var json = false

    func run() throws {
        try Console.run { output, progress throws(DumpError) in
            var backup = Backup()
            (backup.directory, backup.walDirectory) = (files.directory, files.walDir)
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
            kvd on each with that --data-dir and --name. The new cluster has its own ids: members \
            of the old one cannot join it by mistake. TTLs go on from the moment of the source.
            """)
    @OptionGroup var files: SourceArguments
    @OptionGroup var point: RestorePointOptions
    @OptionGroup var target: TargetOption
    @Option(help: "This member's name in --initial-cluster.")
    var name = "default"
    @Option(help: "All members of the new cluster: NAME=PEERURL,NAME=PEERURL,….")
    var initialCluster: String
    @Option(help: "Makes the ids of one new cluster differ from another's.")
    var initialClusterToken = "etcd-cluster"

    func run() throws {
        try Console.run { output, progress throws(DumpError) in
            var restoration = Restoration()
            (restoration.source, restoration.walDirectory) = (files.directory, files.walDir)
            (restoration.archive, restoration.restorePoint) = (point.archive, try point.value())
            (restoration.target, restoration.name) = (target.path, name)
            restoration.initialCluster = initialCluster
            restoration.token = initialClusterToken
            return try restoration.run(Console.storage, output, progress)
        }
    }
}

/// The point of the log at which a command takes the store.
struct RestorePointOptions: ParsableArguments {
    @Option(help: "As of this entry of the log.")
    var atIndex: UInt64?
    @Option(help: "As of this time: RFC 3339, or Unix seconds.")
    var atTime: String?
    @Option(help: "What --wal-archive was: closed segments of the log.")
    var archive: String?

    func value() throws(DumpError) -> RestorePoint {
        try RestorePoint(index: atIndex, time: atTime)
    }
}

struct ExportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export", abstract: "Make a data dir that etcd 2.3 opens, for going back.",
        discussion: """
            Stop kvd first: what it writes later is not in the export. Then start etcd 2.3 on the \
            new dir with the flags that kvd had. Ids, members, term and vote stay.
            """)
    @OptionGroup var files: SourceArguments
    @OptionGroup var target: TargetOption

    func run() throws {
        try Console.run { output, progress throws(DumpError) in
            var export = EtcdExport()
            (export.directory, export.walDirectory) = (files.directory, files.walDir)
            export.target = target.path
            return try export.run(Console.storage, output, progress)
        }
    }
}
