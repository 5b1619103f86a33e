import KVClient

/// `watch` and `exec-watch`. Both end with 0 when they are interrupted.
enum WatchCommands {
    static func watch(_ context: EtcdctlContext) async throws {
        let client = try await context.client()
        let key = try KeyCommands.key(context)
        let isRecursive = context.own.bool("recursive")
        var watch = Waiting(key, isRecursive, after: context.own.integer("after-index"))
        Console.endWellOnInterrupt()
        while true {
            let answer = try await watch.next(client, context)
            if answer.node.isDirectory { continue }
            if isRecursive { Console.print("[\(answer.action)] \(answer.node.printedKey)") }
            answer.show(context.global.text("output"))
            if !context.own.bool("forever") { return }
        }
    }

    static func execute(_ context: EtcdctlContext) async throws {
        let client = try await context.client()
        let words = context.arguments
        guard words.count > 1 else {
            throw context.fail(ClusterError("key and command to exec required"), code: 1)
        }
        // The key is last when a flag was given before it: see `EtcdctlApp.flagsFirst`.
        let hasSeparator = words.dropFirst().contains("--")
        let key = hasSeparator ? words[0] : words[words.count - 1]
        let command = (hasSeparator ? words.dropFirst(2) : words.dropLast()).map(\.text)
        let index = context.own.integer("after-index")
        var watch = Waiting(
            key, context.own.bool("recursive"), after: index == 0 ? 0 : index &+ 1)
        Console.endWellOnInterrupt()
        while true {
            let answer = try await watch.next(client, context)
            guard !answer.node.isDirectory else {
                Console.error("Ignored dir \(answer.node.printedKey) change", terminator: "")
                continue
            }
            do {
                let child = try ChildProcess.start(command, adding: environment(answer))
                // The next change does not wait for this one's command.
                Task { await child.end() }
            } catch {
                Console.error("\(error)", terminator: "")
                throw Exit(1)
            }
        }
    }

    private static func environment(_ answer: KeysAnswer) -> [(name: String, value: String)] {
        [
            ("ETCD_WATCH_ACTION", answer.action),
            ("ETCD_WATCH_MODIFIED_INDEX", "\(answer.node.modifiedIndex)"),
            ("ETCD_WATCH_KEY", answer.node.printedKey),
            ("ETCD_WATCH_VALUE", answer.node.value ?? ""),
        ]
    }

    /// A series of long polls, each of which resumes after the last event.
    private struct Waiting {
        let key: CommandWord
        let isRecursive: Bool
        /// 0 to watch only future changes.
        var index: Int

        init(_ key: CommandWord, _ isRecursive: Bool, after: Int) {
            (self.key, self.isRecursive) = (key, isRecursive)
            index = after == 0 ? 0 : after &+ 1
        }

        mutating func next(
            _ client: ClusterClient, _ context: EtcdctlContext
        ) async throws -> KeysAnswer {
            while true {
                var action = KeyAction("GET", key)
                action.ask("recursive", isRecursive)
                action.ask("wait", true)
                action.ask("waitIndex", "\(UInt64(bitPattern: Int64(index)))")
                do throws(ClusterError) {
                    let answer = try await action.perform(client, until: nil)
                    index = Int(truncatingIfNeeded: answer.node.modifiedIndex) &+ 1
                    return answer
                } catch {
                    try Task.checkCancellation()
                    // A member that stops ends its watches without an event.
                    guard error == .emptyBody else { throw context.fail(error, code: 4) }
                }
            }
        }
    }
}
