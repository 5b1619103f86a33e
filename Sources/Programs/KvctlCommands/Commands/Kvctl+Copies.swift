internal import ArgumentParser
internal import CommandSupport
internal import Foundation
internal import KVClient

/// A key or a directory of an export, one line of JSON.
struct ExportedNode: Codable, Equatable {
    var key: String
    /// Nil for a directory.
    var value: String?
    var dir: Bool?
    /// The remaining TTL in seconds at the time of the export.
    var ttl: Int64?

    init(_ node: Node) {
        (key, value, ttl) = (node.key, node.value, node.secondsToLive)
        if node.isDirectory { dir = true }
    }
}

extension Kvctl {
    struct Export: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print keys as lines of JSON.",
            discussion: """
                One object a line, with key, value and ttl: kvctl export /app > app.jsonl. \
                Directories are in it if they are empty or expire. Names that begin with _ are \
                left out; name such a directory to export it.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "The directory.", completion: KeyCompletion.kind)
        var directory = "/"

        func run() async throws {
            let root = try await connection.client().tree(directory, quorum: true).node
            let nodes = root.isDirectory ? root.descendantsWithEmptyMarks : [(root, true)]
            var lines = ""
            for (node, isNeeded) in nodes where isNeeded {
                lines += try JSONOutput.line(ExportedNode(node)) + "\n"
                if lines.utf8.count > 1 << 16 {
                    Console.print(lines, terminator: "")
                    lines = ""
                }
            }
            Console.print(lines, terminator: "")
        }
    }

    struct Import: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Write keys from lines of JSON.",
            discussion: """
                Reads what export printed. A key that is there with the same value and without a \
                TTL is left alone. TTLs go on from the moment of the export.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "The file; - or none: standard input.", completion: .file())
        var file = "-"
        @Flag(help: "Only say what would be written.")
        var dryRun = false

        func run() async throws {
            let nodes = try Self.nodes(in: try read())
            let keys = KeyImport(client: try connection.client(), isDryRun: dryRun)
            var (made, changed, same) = (0, 0, 0)
            let progress = ProgressLine(total: nodes.count)
            for group in KeyImport.groups(nodes) {
                for (node, outcome) in zip(group, try await keys.write(group)) {
                    progress.advance()
                    switch outcome {
                    case .made: made += 1
                    case .changed: changed += 1
                    case .same: same += 1
                    }
                    guard dryRun, outcome != .same else { continue }
                    progress.clear()
                    Console.print("\(outcome == .made ? "make" : "change")  \(node.key)")
                }
            }
            progress.clear()
            let verb = dryRun ? "would be " : ""
            Console.error("\(made) \(verb)made, \(changed) \(verb)changed, \(same) as they were")
        }

        private func read() throws -> [UInt8] {
            if file == "-" { return Console.readAll() }
            guard let data = FileManager.default.contents(atPath: file) else {
                throw CommandError("cannot read \(file)")
            }
            return Array(data)
        }

        /// All lines are read before the first key is written.
        static func nodes(in bytes: [UInt8]) throws -> [ExportedNode] {
            let decoder = JSONDecoder()
            return try bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
                .enumerated().compactMap { number, line in
                    guard line.contains(where: { $0 > 0x20 }) else { return nil }
                    // The exports of kvctl 0.1.0 can begin with its prompt.
                    if number == 0, line.elementsEqual("Password: ".utf8) { return nil }
                    guard let node = try? decoder.decode(ExportedNode.self, from: Data(line)),
                        node.key.hasPrefix("/"), node.value != nil || node.dir == true
                    else {
                        throw CommandError(
                            "line \(number + 1) is none of an export: it needs a key that begins "
                                + "with / and a value. Nothing was written.")
                    }
                    return node
                }
        }
    }
}

extension KVClient.Node {
    /// All descendants, each with whether an import must write it explicitly. Writing a key
    /// implicitly creates its parent directories.
    fileprivate var descendantsWithEmptyMarks: [(Node, Bool)] {
        children.flatMap { child in
            let isNeeded =
                !child.isDirectory || child.children.isEmpty || child.secondsToLive != nil
            return [(child.withoutChildren, isNeeded)] + child.descendantsWithEmptyMarks
        }
    }
}
