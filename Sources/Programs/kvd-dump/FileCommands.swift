internal import ArgumentParser
internal import DataDirTools

struct VerifyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Verify the checksums of all files.",
        discussion: """
            Prints one line per file: log segments, snapshots (with their keys hashed again), vote \
            record and mark. Exits with status 1 on damage. INCOMPLETE marks a file that was \
            copied while its member was running, and does not count as damage. An archive \
            is restored from its first snapshot to its end, and each state is compared.
            """)
    @OptionGroup var files: SourceArguments
    @Option(help: "The --wal-archive directory, as the source.", completion: .directory)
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
        abstract: "Show the member, the end of its log, and what kvd would do at startup.")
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
