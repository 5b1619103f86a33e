internal import ArgumentParser
internal import CommandSupport
internal import KVClient

extension Kvctl {
    struct Set: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Write a key, whatever was there.",
            discussion: "With --if-value or --if-index it writes only if the key is unchanged.",
            aliases: ["put"])
        @OptionGroup var new: WriteArguments
        @OptionGroup var condition: ComparisonOptions

        func run() async throws {
            let (client, text) = (try new.connection.client(), try new.text())
            let ttl = new.ttl.duration
            let response =
                if let comparison = condition.comparison {
                    try await client.compareAndSwap(new.key, comparison, to: text, ttl: ttl)
                } else {
                    try await client.set(new.key, to: text, ttl: ttl)
                }
            try new.connection.report(response)
        }
    }

    struct Make: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "mk", abstract: "Write a key that must not be there yet.")
        @OptionGroup var new: WriteArguments
        @Flag(help: "Add it to the directory <key>, under a name that comes after all others.")
        var inOrder = false

        func run() async throws {
            let (client, text) = (try new.connection.client(), try new.text())
            guard inOrder else {
                return try new.connection.report(
                    try await client.create(new.key, value: text, ttl: new.ttl.duration))
            }
            let response = try await client.createInOrder(
                in: new.key, value: text, ttl: new.ttl.duration)
            if new.connection.output == .plain { Console.print(response.node.key) }
            try new.connection.report(response)
        }
    }

    struct Update: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Write a key that must be there.",
            discussion: "Without --ttl it stays for ever from now on.")
        @OptionGroup var new: WriteArguments

        func run() async throws {
            let (client, text) = (try new.connection.client(), try new.text())
            try new.connection.report(
                try await client.update(new.key, to: text, ttl: new.ttl.duration))
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm", abstract: "Delete a key.", aliases: ["del"])
        @OptionGroup var old: KeyArguments
        @Flag(name: .shortAndLong, help: "A directory with everything in it.")
        var recursive = false
        @OptionGroup var condition: ComparisonOptions

        func validate() throws {
            if recursive, condition.comparison != nil {
                throw ValidationError("A directory has no value to compare. Leave out --recursive.")
            }
        }

        func run() async throws {
            let client = try old.connection.client()
            try old.connection.report(
                recursive
                    ? try await client.deleteDirectory(old.key, recursive: true)
                    : try await client.delete(old.key, if: condition.comparison))
        }
    }

    struct MakeDirectory: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "mkdir", abstract: "Make a directory that must not be there yet.")
        @OptionGroup var directory: DirectoryArguments
        @OptionGroup var ttl: TTLOption

        func run() async throws {
            try await directory.report { try await $0.createDirectory($1, ttl: ttl.duration) }
        }
    }

    struct SetDirectory: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "setdir", abstract: "Make a directory, also where a key is.")
        @OptionGroup var directory: DirectoryArguments
        @OptionGroup var ttl: TTLOption

        func run() async throws {
            try await directory.report {
                try await $0.createDirectory($1, ttl: ttl.duration, replacesKey: true)
            }
        }
    }

    struct UpdateDirectory: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "updatedir", abstract: "Give a directory another TTL, or none.")
        @OptionGroup var directory: DirectoryArguments
        @OptionGroup var ttl: TTLOption

        func run() async throws {
            try await directory.report { try await $0.updateDirectory($1, ttl: ttl.duration) }
        }
    }

    struct RemoveDirectory: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rmdir", abstract: "Delete an empty directory.")
        @OptionGroup var directory: DirectoryArguments

        func run() async throws {
            try await directory.report { try await $0.deleteDirectory($1) }
        }
    }
}

extension DirectoryArguments {
    /// Applies `change` to the directory and reports the result.
    fileprivate func report(
        _ change: (KVClient, String) async throws -> KeysResponse
    ) async throws {
        try connection.report(try await change(connection.client(), path))
    }
}

extension ConnectionOptions {
    /// A successful write prints nothing, unless the output format is JSON.
    func report(_ response: KeysResponse) throws {
        if output == .json { try JSONOutput.show(ChangeOutput(response)) }
    }
}

/// A change as JSON, with the API's field names.
struct ChangeOutput: Encodable {
    var action: KeysResponse.Action
    var node: Node
    var prevNode: Node?

    init(_ response: KeysResponse) {
        (action, node, prevNode) = (response.action, response.node, response.previousNode)
    }
}
