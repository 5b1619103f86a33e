internal import ArgumentParser
internal import CommandSupport
internal import Foundation
internal import KVClient

extension Kvctl {
    struct Edit: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Change a value in $EDITOR.",
            discussion: """
                The value is written only if nobody else has changed the key meanwhile. Otherwise \
                the difference is shown and your text stays in a file. A key that is not there is \
                made. Its TTL goes on.
                """)
        @OptionGroup var edited: KeyArguments
        private var key: String { edited.key }

        func run() async throws {
            let client = try edited.connection.client()
            let before = try await current(client)
            let file = FileManager.default.temporaryDirectory
                .appendingPathComponent("kvctl-\(UUID().uuidString).txt")
            let old = before?.value ?? ""
            try write(old.hasSuffix("\n") ? old : old + "\n", to: file)
            var new = try await textAfterEditing(file)
            // Editors add a final newline even if the value had none.
            if !old.hasSuffix("\n"), new.hasSuffix("\n") { new.removeLast() }
            guard new != old || before == nil else {
                try? FileManager.default.removeItem(at: file)
                return Console.error("kvctl: \(key) is unchanged")
            }
            do throws(KVClientError) {
                if let before {
                    try await client.compareAndSwap(
                        key, .modifiedIndex(before.modifiedIndex), to: new,
                        ttl: before.secondsToLive.map { .seconds(max(1, $0)) })
                } else {
                    try await client.create(key, value: new)
                }
            } catch {
                guard error.code == .compareFailed || error.code == .keyExists else {
                    throw CommandError("\(error). Your text is in \(file.path)")
                }
                try await showDifference(client, file)
                throw Exit(1)
            }
            try? FileManager.default.removeItem(at: file)
        }

        private func current(_ client: KVClient) async throws -> Node? {
            do throws(KVClientError) {
                let node = try await client.get(key, quorum: true).node
                guard node.isDirectory else { return node }
            } catch {
                guard error.code == .keyNotFound else { throw error }
                return nil
            }
            throw CommandError("\(key) is a directory")
        }

        private func write(_ text: String, to file: URL) throws {
            let isThere = FileManager.default.createFile(
                atPath: file.path, contents: Data(text.utf8),
                attributes: [.posixPermissions: 0o600])
            guard isThere else { throw CommandError("cannot write \(file.path)") }
        }

        private func textAfterEditing(_ file: URL) async throws -> String {
            let environment = ProcessInfo.processInfo.environment
            let editor = environment["VISUAL"] ?? environment["EDITOR"] ?? "vi"
            // $EDITOR may have arguments of its own.
            let child = try ChildProcess.start([
                "/bin/sh", "-c", "\(editor) \"$1\"", "sh", file.path,
            ])
            let status = await child.end()
            guard status == 0 else {
                throw CommandError("\(editor) ended with \(status); \(key) is unchanged")
            }
            return try String(contentsOf: file, encoding: .utf8)
        }

        private func showDifference(_ client: KVClient, _ file: URL) async throws {
            Console.error("kvctl: another client changed \(key) meanwhile (-), you wanted (+):")
            let theirs = file.appendingPathExtension("theirs")
            try write((try await current(client)?.value ?? "") + "\n", to: theirs)
            defer { try? FileManager.default.removeItem(at: theirs) }
            let mine = try String(contentsOf: file, encoding: .utf8)
            if !mine.hasSuffix("\n") { try write(mine + "\n", to: file) }
            let child = try ChildProcess.start([
                "/bin/sh", "-c", "diff -u --label \"$1\" --label \"$2\" \"$3\" \"$4\" >&2", "sh",
                "\(key) now", "\(key) yours", theirs.path, file.path,
            ])
            _ = await child.end()
            Console.error("Your text is in \(file.path)")
        }
    }
}
