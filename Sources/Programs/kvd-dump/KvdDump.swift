internal import ArgumentParser
internal import DataDirTools
internal import Glibc

/// `kvd-dump`: parses flags and calls `DataDirTools`.
@main
struct KvdDump: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kvd-dump",
        abstract: "Inspect, verify, back up and restore the data dirs of kvd and etcd.",
        discussion: """
            It never modifies its source and takes no lock, so the server may be running. Exit \
            status 0: success; 1: damage or failure; 2: usage error.
            """,
        subcommands: [
            LogCommand.self, VerifyCommand.self, StatCommand.self, SnapshotCommand.self,
            StoreCommand.self, BackupCommand.self, RestoreCommand.self, ExportCommand.self,
        ])

    static func main() {
        do {
            var command = try parseAsRoot()
            try command.run()
        } catch {
            let code = exitCode(for: error)
            // The parser would exit with 64.
            guard code == .validationFailure else { exit(withError: error) }
            Console.print(fullMessage(for: error))
            Glibc.exit(2)
        }
    }
}

struct LogCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "wal", abstract: "Print the records of a write-ahead log.",
        discussion: """
            Prints one line per record (segment/offset, type, size, CRC, state, content), and then \
            a summary. Continues after damaged records. Without a source, reads the data dir that \
            kvd would use without flags, or else the only *.etcd in the current directory.
            """)
    @OptionGroup var files: SourceArguments
    @Option(help: "Only entries and snapshots from this index on.")
    var fromIndex: UInt64?
    @Option(help: "Only entries and snapshots up to this index.")
    var toIndex: UInt64?
    @Option(
        help: """
            Only records of this type (repeatable): entry, state, snapshot, crc, metadata, \
            confchange.
            """
    )
    var type: [LogDump.RecordFilter] = []
    @Option(help: "Only records whose line or data has this text.")
    var grep: String?
    @Option(help: "Bytes of a value to show, or full.")
    var values = ByteText.Limit.bytes(40)
    @Flag(help: "One JSON object per line.")
    var json = false
    @Flag(help: "Also print each record's data in hex.")
    var hex = false
    @Flag(help: "Only the summary.")
    var summary = false

    func run() throws {
        var dump = LogDump()
        (dump.fromIndex, dump.toIndex) = (fromIndex, toIndex)
        (dump.types, dump.text, dump.values) = (type, grep, values)
        if case .bytes(let count) = values, !json, Console.printsToTerminal {
            dump.values = .names(count)
        }
        (dump.isJSON, dump.showsHex, dump.showsOnlySummary) = (json, hex, summary)
        try Console.run { output, progress throws(DumpError) in
            (dump.directory, dump.walDirectory) = try files.pathsOrDefault()
            return try dump.run(Console.storage, output, progress)
        }
    }
}

extension LogDump.RecordFilter: ExpressibleByArgument {}

extension ByteText.Limit: ExpressibleByArgument {
    public init?(argument: String) {
        if argument == "full" {
            self = .full
        } else if let count = Int(argument), count >= 0 {
            self = .bytes(count)
        } else {
            return nil
        }
    }

    public var defaultValueDescription: String {
        switch self {
        case .bytes(let count), .names(let count): "\(count)"
        case .full: "full"
        }
    }
}
