internal import ArgumentParser
internal import DataDirTools

struct VerifyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Read every byte and say whether it is what was written.",
        discussion: """
            A line a file: the log's segments, snapshots (their keys hashed anew), the vote record \
            and the mark. Exit status 1: something is damaged. INCOMPLETE marks the traces that \
            copying the dir of a running member leaves; they alone end with 0. An archive \
            is restored from its first snapshot to its end, and each state is compared.
            """)
    @OptionGroup var files: SourceArguments
    @Option(help: "What --wal-archive was, in place of a source.", completion: .directory)
    var archive: String?

    func validate() throws {
        guard archive == nil || (try? files.path()) == nil else {
            throw ValidationError("Give a source or --archive, not both.")
        }
    }

    func run() throws {
        try Console.run { output, progress throws(DumpError) in
            try Verification.run(
                files.path(or: archive), wal: files.walDir, Console.storage, output, progress)
        }
    }
}

struct StatCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stat",
        abstract: "Say whose files these are, how far they go, what a start does.")
    @OptionGroup var files: SourceArguments
    @Flag(help: "As one JSON object.")
    var json = false

    func run() throws {
        try Console.run { output, progress throws(DumpError) in
            try MemberReport.run(
                files.path(), wal: files.walDir, isJSON: json, Console.storage, output, progress)
        }
    }
}
