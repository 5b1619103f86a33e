import KVClient

/// `get`, `set` and the other key commands.
///
/// As in etcdctl, they fetch the member list before they validate their arguments.
enum KeyCommands {
    static func get(_ context: EtcdctlContext) async throws {
        let client = try await context.client()
        var action = KeyAction("GET", try key(context))
        action.ask("quorum", context.own.bool("quorum"))
        action.ask("recursive", false)
        action.ask("sorted", context.own.bool("sort"))
        let answer = try await perform(action, client, context)
        if answer.node.isDirectory {
            throw context.fail("\(answer.node.printedKey): is a directory")
        }
        answer.show(context.global.text("output"))
    }

    static func list(_ context: EtcdctlContext) async throws {
        let client = try await context.client()
        var action = KeyAction("GET", context.arguments.first ?? "/")
        action.ask("quorum", context.own.bool("quorum"))
        action.ask("recursive", context.own.bool("recursive"))
        action.ask("sorted", context.own.bool("sort"))
        let answer = try await perform(action, client, context)
        var lines = ""
        if !answer.node.isDirectory { lines = answer.node.printedKey + "\n" }
        let marksDirectories = context.own.bool("p")
        for node in answer.node.children { add(node, marksDirectories, to: &lines) }
        Console.print(lines, terminator: "")
    }

    private static func add(_ node: Node, _ marksDirectories: Bool, to lines: inout String) {
        lines += node.key + (node.isDirectory && marksDirectories ? "/\n" : "\n")
        for child in node.children { add(child, marksDirectories, to: &lines) }
    }

    static func set(_ context: EtcdctlContext) async throws {
        let client = try await context.client()
        var action = KeyAction("PUT", try key(context))
        action.send("value", try value(context))
        action.send(ttl: context.own.integer("ttl"))
        let previous = context.own.bytes("swap-with-value")
        if !previous.isEmpty { action.ask("prevValue", previous) }
        action.ask("prevIndex", index: context.own.integer("swap-with-index"))
        try await perform(action, client, context).show(context.global.text("output"))
    }

    static func make(_ context: EtcdctlContext) async throws {
        let client = try await context.client()
        let isInOrder = context.own.bool("in-order")
        var action = KeyAction(isInOrder ? "POST" : "PUT", try key(context))
        action.send("value", try value(context))
        action.send(ttl: context.own.integer("ttl"))
        if !isInOrder { action.ask("prevExist", false) }
        try await perform(action, client, context).show(context.global.text("output"))
    }

    static func update(_ context: EtcdctlContext) async throws {
        let client = try await context.client()
        var action = KeyAction("PUT", try key(context))
        action.send("value", try value(context))
        action.send(ttl: context.own.integer("ttl"))
        action.ask("prevExist", true)
        try await perform(action, client, context).show(context.global.text("output"))
    }

    /// - Parameter exists: the value of `prevExist`; nil if the directory may or may not exist.
    static func makeDirectory(_ context: EtcdctlContext, exists: String?) async throws {
        let client = try await context.client()
        var action = KeyAction("PUT", try key(context))
        action.ask("dir", true)
        if let exists { action.ask("prevExist", exists) }
        action.send(ttl: context.own.integer("ttl"))
        _ = try await perform(action, client, context)
    }

    static func remove(_ context: EtcdctlContext) async throws {
        let client = try await context.client()
        var action = KeyAction("DELETE", try key(context))
        let previous = context.own.bytes("with-value")
        if !previous.isEmpty { action.ask("prevValue", previous) }
        action.ask("prevIndex", index: context.own.integer("with-index"))
        if context.own.bool("dir") { action.ask("dir", true) }
        if context.own.bool("recursive") { action.ask("recursive", true) }
        try await remove(action, client, context)
    }

    static func removeDirectory(_ context: EtcdctlContext) async throws {
        let client = try await context.client()
        var action = KeyAction("DELETE", try key(context))
        action.ask("dir", true)
        try await remove(action, client, context)
    }

    private static func remove(
        _ action: KeyAction, _ client: ClusterClient, _ context: EtcdctlContext
    ) async throws {
        let answer = try await perform(action, client, context)
        if !answer.node.isDirectory { answer.show(context.global.text("output")) }
    }

    // MARK: - Arguments

    static func key(_ context: EtcdctlContext) throws -> CommandWord {
        guard let key = context.arguments.first else {
            throw context.fail(ClusterError("key required"), code: 1)
        }
        return key
    }

    /// The second argument, or else standard input, which must not be empty.
    private static func value(_ context: EtcdctlContext) throws -> [UInt8] {
        if context.arguments.count > 1 { return context.arguments[1].bytes }
        let input = Console.readAll()
        guard !input.isEmpty else {
            throw context.fail(ClusterError("value required"), code: 1)
        }
        return input
    }

    private static func perform(
        _ action: KeyAction, _ client: ClusterClient, _ context: EtcdctlContext
    ) async throws -> KeysAnswer {
        do throws(ClusterError) {
            return try await action.perform(client, until: context.deadline)
        } catch {
            throw context.fail(error, code: 4)
        }
    }
}
