import ArgumentParser
import KVClient

extension Kvctl {
    struct Get: GroupedKeyCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print the value of a key.",
            discussion: "With -o json, also prints its indices and remaining TTL.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: KeyArguments
        @Flag(help: "Read the latest value, even if this member is lagging.")
        var quorum = false
        @OptionGroup var display: ValueOptions

        func run() async throws {
            if connection.isV3 {
                return try await V3Reading(connection).get(ByteString(key), display)
            }
            let node = try await connection.client().get(key, quorum: quorum).node
            guard !node.isDirectory else {
                throw CommandError("\(node.key) is a directory. List it with kvctl ls \(node.key)")
            }
            if connection.output == .json { return try JSONOutput.show(node) }
            Console.print(node.value ?? "")
        }
    }

    struct List: DirectoryCommand {
        static let configuration = CommandConfiguration(
            commandName: "ls", abstract: "List the keys of a directory.",
            discussion: "Directories end in a slash. In v2, names that begin with _ are not listed."
        )
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "The directory. Default: the root.", completion: KeyCompletion.kind)
        var directory = ""
        var key: String { directory }
        @Flag(name: .shortAndLong, help: "Everything below it, too.")
        var recursive = false
        @Flag(name: .shortAndLong, help: "Indices, TTLs and sizes.")
        var long = false
        @Flag(help: "Read the latest state, even if this member is lagging.")
        var quorum = false

        func run() async throws {
            guard !connection.isV3 else {
                return try await V3Reading(connection).list(
                    ByteString(key), isRecursive: recursive, isLong: long)
            }
            let client = try connection.client()
            if !recursive, !quorum { return try await showPages(client) }
            let root =
                recursive
                ? try await client.tree(directory, quorum: quorum).node
                : try await client.get(directory, quorum: quorum).node
            try show(root.isDirectory ? root.descendants : [root])
        }

        /// Lists a directory in pages, so that the first keys of a large one appear immediately.
        private func showPages(_ client: KVClient) async throws {
            guard connection.output == .plain, !long else {
                let node = try await client.get(directory).node
                return try show(node.isDirectory ? node.children : [node])
            }
            var isEmpty = true
            for try await page in client.pages(of: directory) where !page.isEmpty {
                isEmpty = false
                Console.print(lines: page.map { Array($0.displayName.utf8) })
            }
            guard isEmpty else { return }
            // The path may be a key instead of an empty directory.
            let node = try await client.get(directory).node
            if !node.isDirectory { Console.print(lines: [Array(node.key.utf8)]) }
        }

        private func show(_ nodes: [Node]) throws {
            if connection.output == .json {
                for node in nodes { try JSONOutput.show(node.withoutChildren) }
            } else if long {
                var table = Table("MODIFIED", "TTL", "BYTES", "KEY")
                for node in nodes {
                    table.add(
                        "\(node.modifiedIndex)", node.secondsToLive.map { "\($0)s" } ?? "-",
                        node.value.map { "\($0.utf8.count)" } ?? "-", node.displayName)
                }
                table.show()
            } else {
                Console.print(lines: nodes.lazy.map { Array($0.displayName.utf8) })
            }
        }
    }

    struct Tree: DirectoryCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show a directory and everything below it as a tree.")
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "The directory. Default: the root.", completion: KeyCompletion.kind)
        var directory = ""
        var key: String { directory }
        @Flag(name: .shortAndLong, help: "Values, too: their first line.")
        var values = false

        func run() async throws {
            let root =
                connection.isV3
                ? try await V3Reading(connection).tree(ByteString(key))
                : try await connection.client().tree(directory).node
            if connection.output == .json { return Console.print(try Self.json(root)) }
            var lines = [root.key]
            add(root.children, "", to: &lines)
            let keys = root.descendants.count(where: { !$0.isDirectory })
            let directories = root.descendants.count(where: \.isDirectory)
            lines += [
                "",
                "\(keys) \(keys == 1 ? "key" : "keys"), "
                    + "\(directories) \(directories == 1 ? "directory" : "directories")",
            ]
            Console.print(lines: lines.lazy.map { Array($0.utf8) })
        }

        /// Foundation's encoder stops at 512 levels of nesting.
        private static func json(_ node: Node) throws -> String {
            let own = try JSONOutput.line(node.withoutChildren)
            guard !node.children.isEmpty else { return own }
            let children = try node.children.map(json).joined(separator: ",")
            return "\(own.dropLast()),\"nodes\":[\(children)]}"
        }

        private func add(_ nodes: [Node], _ indent: String, to lines: inout [String]) {
            for (position, node) in nodes.enumerated() {
                let isLast = position == nodes.count - 1
                var line = indent + (isLast ? "└── " : "├── ") + node.name
                if node.isDirectory { line += "/" }
                if let ttl = node.secondsToLive { line += "  (\(ttl)s)" }
                if values, let value = node.value {
                    let first = value.prefix { !$0.isNewline }
                    line += " = \(first.prefix(60))" + (first.count > 60 ? "…" : "")
                }
                lines.append(line)
                add(node.children, indent + (isLast ? "    " : "│   "), to: &lines)
            }
        }
    }
}

extension KVClient.Node {
    /// The last element of its path.
    var name: String { key == "/" ? key : ByteString(key).name.description }
    var displayName: String { isDirectory && key != "/" ? key + "/" : key }

    var withoutChildren: Node {
        var node = self
        node.children = []
        return node
    }

    /// All descendants, each directory before its contents.
    var descendants: [Node] { children.flatMap { [$0.withoutChildren] + $0.descendants } }
}
