import ArgumentParser
import KVClient

extension Kvctl {
    struct Export: KeyCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print keys as lines of JSON.",
            discussion: """
                One object per line, with key, value, ttl and expiration: kvctl export /app > \
                app.jsonl. Directories are included if they are empty or expire. In v2, names that \
                begin with _ are omitted; name such a directory to export it.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "The directory. Default: all keys.", completion: KeyCompletion.kind)
        var directory = ""
        var key: String { directory }

        func run() async throws {
            try await connection.keySpace().walk(ByteString(directory), needsValues: true) { part in
                // Writing a key creates the directories above it.
                let needed = part.filter { !$0.hasChildren || $0.secondsToLive != nil }
                for entry in needed where entry.isLossy { Console.noteLossyCopy(of: entry.key) }
                Console.print(
                    try needed.map { try ExportFile.line(of: $0) + "\n" }.joined(), terminator: "")
            }
            await connection.otherKeySpace?.noteOmission(below: directory)
        }
    }

    struct Import: ClusterCommand {
        static let configuration = CommandConfiguration(
            abstract: "Import keys from JSON.",
            discussion: """
                Reads the output of export, even pretty-printed or as an array. Nothing is written \
                if the file has an error. A key that exists with the same value and without a TTL \
                is left unchanged.

                Keys and directories expire at their original time, and are skipped if it has \
                passed. A ttl without an expiration counts from now.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "The file to read. Default, or -: standard input.", completion: .file())
        var file = "-"
        @Flag(help: "Only show what would be written, and what would be refused.")
        var dryRun = false
        @Flag(help: "Count each ttl from now, however old the export is.")
        var restartTtls = false
        var subject: KeySpaceChoice.Subject? { .keys("") }

        func run() async throws {
            // A password may be the first line of standard input.
            let keys = KeyImport(space: try connection.keySpace())
            let plan = try await keys.plan(try nodes(hasDirectories: keys.space.hasDirectories))
            guard plan.conflicts.isEmpty else {
                for conflict in plan.conflicts.prefix(20) { Console.note("kvctl: \(conflict)") }
                throw CommandError(
                    "\(plan.conflicts.count) cannot be written, so nothing was imported.")
            }
            let steps = plan.steps.filter(\.writes)
            if dryRun {
                try await keys.check(steps.map(\.node))
                Console.print(
                    lines: steps.lazy.map {
                        ($0.outcome == .made ? "make  " : "change  ").utf8 + $0.node.key.bytes
                    })
            } else {
                try await keys.write(steps.map(\.node))
            }
            report(plan)
        }

        private func nodes(hasDirectories: Bool) throws -> [ImportedNode] {
            let export: ExportFile
            do {
                let bytes = try InputFile.read(
                    file == "-" ? nil : file, bytesMax: 256 << 20, regularBytesMax: 4 << 30)
                export = try ExportFile(utf8: InputFile.utf8(bytes), hasDirectories: hasDirectories)
            } catch {
                let name = file == "-" ? "standard input" : file
                throw CommandError("\(name): \(error). Nothing was written.")
            }
            if export.nodes.isEmpty { Console.note("kvctl: the file has no keys") }
            for name in export.unknownFields.sorted() {
                Console.note("kvctl: the field \"\(name)\" is unknown, and is ignored")
            }
            return (hasDirectories ? export.nodes : export.keysWithoutDirectories).map { node in
                var node = node
                if restartTtls, node.ttl != nil { node.expiration = nil }
                return node
            }
        }

        private func report(_ plan: ImportPlan) {
            let verb = dryRun ? "would be " : ""
            var text = "\(plan.count(.made)) \(verb)made, \(plan.count(.changed)) \(verb)changed, "
            text += "\(plan.count(.same)) as they were"
            if plan.count(.expired) > 0 {
                text += ", \(plan.count(.expired)) expired since the export (see --restart-ttls)"
            }
            Console.note(text)
        }
    }
}
