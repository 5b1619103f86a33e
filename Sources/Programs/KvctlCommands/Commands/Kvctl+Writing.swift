import ArgumentParser
import KVClient

extension Kvctl {
    struct Set: GroupedKeyCommand {
        static let configuration = CommandConfiguration(
            abstract: "Write a key, replacing any existing value.",
            discussion: "With --if-value or --if-index it writes only if the key is unchanged.",
            aliases: ["put"])
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: WriteArguments
        @OptionGroup var condition: ComparisonOptions

        func run() async throws {
            if connection.isV3 {
                return try await V3Writing(self).put(arguments, if: condition.comparison)
            }
            let (client, text) = (try connection.client(), try arguments.text())
            let ttl = arguments.ttl.duration
            let response =
                if let comparison = condition.comparison {
                    try await client.compareAndSwap(key, comparison, to: text, ttl: ttl)
                } else {
                    try await client.set(key, to: text, ttl: ttl)
                }
            try connection.report(response)
        }
    }

    struct Make: GroupedKeyCommand {
        static let configuration = CommandConfiguration(
            commandName: "mk", abstract: "Create a key. Fails if it already exists.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: WriteArguments
        @Flag(help: "Add it to the directory <key>, under a name that sorts after all others.")
        var inOrder = false
        var isOnlyOfV2: Bool { inOrder }

        func run() async throws {
            guard !connection.isV3 else {
                guard !inOrder else { throw CommandError.usage("only the v2 API has --in-order") }
                return try await V3Writing(self).put(arguments, .isAbsent)
            }
            let (client, text) = (try connection.client(), try arguments.text())
            guard inOrder else {
                return try connection.report(
                    try await client.create(key, value: text, ttl: arguments.ttl.duration))
            }
            let response = try await client.createInOrder(
                in: key, value: text, ttl: arguments.ttl.duration)
            if connection.output == .plain { Console.print(response.node.key) }
            try connection.report(response)
        }
    }

    struct Update: GroupedKeyCommand {
        static let configuration = CommandConfiguration(
            abstract: "Update an existing key.",
            discussion: "Without --ttl the key no longer expires.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: WriteArguments

        func run() async throws {
            if connection.isV3 { return try await V3Writing(self).put(arguments, .exists) }
            let (client, text) = (try connection.client(), try arguments.text())
            try connection.report(
                try await client.update(key, to: text, ttl: arguments.ttl.duration))
        }
    }

    struct Remove: GroupedKeyCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm", abstract: "Delete a key.", aliases: ["del"])
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: KeyArguments
        @Flag(name: .shortAndLong, help: "Delete a directory and its contents.")
        var recursive = false
        @OptionGroup var condition: ComparisonOptions

        func validate() throws {
            if recursive, condition.comparison != nil {
                throw ValidationError("A directory has no value to compare. Omit --recursive.")
            }
        }

        func run() async throws {
            try await remove()
            if recursive { await connection.hintAtOtherAPI(key) }
        }

        private func remove() async throws {
            guard !connection.isV3 else {
                return try await V3Writing(self).remove(
                    isRecursive: recursive, if: condition.comparison)
            }
            let client = try connection.client()
            try connection.report(
                recursive
                    ? try await client.deleteDirectory(key, recursive: true)
                    : try await client.delete(key, if: condition.comparison))
        }
    }

    struct MakeDirectory: GroupedKeyCommand {
        static let configuration = CommandConfiguration(
            commandName: "mkdir", abstract: "Create a directory. Fails if it already exists.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: DirectoryArguments
        @OptionGroup var ttl: TTLOption

        func run() async throws {
            try await report { try await $0.createDirectory($1, ttl: ttl.duration) }
        }
    }

    struct SetDirectory: GroupedKeyCommand {
        static let configuration = CommandConfiguration(
            commandName: "setdir", abstract: "Create a directory, replacing a key of that name.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: DirectoryArguments
        @OptionGroup var ttl: TTLOption

        func run() async throws {
            try await report {
                try await $0.createDirectory($1, ttl: ttl.duration, replacesKey: true)
            }
        }
    }

    struct UpdateDirectory: GroupedKeyCommand {
        static let configuration = CommandConfiguration(
            commandName: "updatedir", abstract: "Change or remove a directory's TTL.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: DirectoryArguments
        @OptionGroup var ttl: TTLOption

        func run() async throws {
            try await report {
                try await requireNoKey($1, $0)
                return try await $0.updateDirectory($1, ttl: ttl.duration)
            }
        }
    }

    struct RemoveDirectory: GroupedKeyCommand {
        static let configuration = CommandConfiguration(
            commandName: "rmdir", abstract: "Delete an empty directory.")
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: DirectoryArguments

        func run() async throws {
            try await report {
                try await requireNoKey($1, $0)
                return try await $0.deleteDirectory($1)
            }
        }
    }
}

extension GroupedKeyCommand where Arguments == DirectoryArguments {
    /// v2 applies a directory's change to a key too, which loses its value.
    fileprivate func requireNoKey(_ path: String, _ client: KVClient) async throws {
        do throws(KVClientError) {
            guard try await !client.get(path, quorum: true).node.isDirectory else { return }
        } catch {
            // The change reports these itself. A role may write what it cannot read.
            if [.keyNotFound, .notADirectory, .unauthorized].contains(error.code) { return }
            throw error
        }
        throw CommandError("\(path) is a key, not a directory. Use refresh, set or rm.")
    }

    /// Applies `change` to the directory and reports the result.
    fileprivate func report(
        _ change: (KVClient, String) async throws -> KeysResponse
    ) async throws {
        guard !connection.isV3 else {
            throw CommandError.usage("v3 has no directories: set a key with slashes, or use rm -r")
        }
        try connection.report(try await change(connection.client(), key))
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
