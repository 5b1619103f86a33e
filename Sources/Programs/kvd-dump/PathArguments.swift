internal import ArgumentParser
internal import DataDirTools
internal import Glibc

/// The files that a command reads. Every command takes them as its one argument.
struct SourceArguments: ParsableArguments {
    @Argument(
        help: ArgumentHelp(
            "A data dir, its member dir or its wal dir. For verify, snap and restore also a "
                + "snapshot or backup file. For verify, store, backup and restore also an archive.",
            valueName: "source"), completion: .file())
    private var argument: String?
    /// Scripts for kvd 0.1 name the source with these options.
    @Option(name: [.customLong("data-dir"), .customLong("from")], help: .hidden)
    private var options: [String] = []
    @Option(help: "The server's --wal-dir, if it has one.")
    var walDir: String?

    /// - Parameter archive: is the source if there is no other.
    func path(or archive: String? = nil) throws(DumpError) -> String {
        guard let path = argument ?? options.last ?? archive, !path.isEmpty else {
            throw .usage("Specify the data dir or file to read.")
        }
        return path
    }

    /// Without a source, looks for the data dir and reports its choice.
    func pathsOrDefault() throws(DumpError) -> (String, String?) {
        guard argument == nil, options.isEmpty else { return (try path(), walDir) }
        let found = try DefaultDataDirectory.find { getenv($0).map { String(cString: $0) } }
        Console.note("reading \(ByteText.shellWord(found.path))")
        return (found.path, walDir ?? found.wal)
    }

    func validate() throws {
        guard argument == nil || options.isEmpty else {
            throw ValidationError("The source is given twice. The target is given with --to.")
        }
    }
}

/// The file or directory that a command writes.
struct TargetOption: ParsableArguments {
    @Option(
        help: ArgumentHelp("The path to write. It must not exist.", valueName: "target"),
        completion: .file())
    private var to: String?
    @Option(help: .hidden)
    private var toEtcd: String?

    var path: String { to ?? toEtcd ?? "" }

    func validate() throws {
        guard !path.isEmpty, to == nil || toEtcd == nil else {
            throw ValidationError("Specify one destination with --to.")
        }
    }
}
