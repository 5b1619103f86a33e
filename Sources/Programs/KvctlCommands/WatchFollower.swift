import DataDirTools
import Foundation
import KVClient

/// Prints changes, or runs a command for each.
struct WatchFollower {
    struct Change {
        var index: UInt64
        var action: String
        var key: ByteString
        var value: ByteString?
        var isDirectory = false
    }

    /// Nil to print the changes.
    var command: [String]?
    var output: OutputFormat
    var display: ValueDisplay

    /// Linux starts no program with a variable of more than 128 KiB, name included.
    private static let variableBytesMax = 131_050

    func handle(_ change: Change, json: some Encodable) async throws {
        if let command { return try await run(command, change) }
        if output == .json { return try JSONOutput.show(json) }
        var line = Array("\(change.index)  \(change.action)  ".utf8)
        line += (change.isDirectory ? change.key.asDirectory : change.key).bytes
        if let object = change.value.flatMap({ display.lines($0.bytes) }) {
            return Console.print(lines: [line] + object.map { Array("  \($0)".utf8) })
        }
        if let value = change.value { line += "  ".utf8 + value.bytes }
        Console.print(lines: [line])
    }

    private func run(_ command: [String], _ change: Change) async throws {
        let value = change.value ?? ""
        let text = Self.variable(value)
        // A container may have no directory to write to, and most commands need no file.
        let file = text == nil ? try Self.unnamedFile(value) : try? Self.unnamedFile(value)
        defer { if let file { close(file) } }
        if text == nil {
            Console.note(
                "kvctl: \(change.key): no variable can hold this value. Read $KVCTL_VALUE_FILE")
        }
        // A key that ended at its NUL would be another key.
        let key =
            Self.variable(change.key)
            ?? TerminalText.escaped(Array(change.key.bytes.prefix(16_000)))
        let child = try ChildProcess.start(
            command,
            adding: [
                ("KVCTL_ACTION", change.action), ("KVCTL_KEY", key), ("KVCTL_VALUE", text ?? ""),
                ("KVCTL_VALUE_FILE", file.map { "/dev/fd/\($0)" } ?? ""),
                ("KVCTL_INDEX", "\(change.index)"),
            ])
        let status = await child.end()
        if status != 0 {
            Console.note("kvctl: \(change.key): the command exited with status \(status)")
        }
    }

    private static func variable(_ bytes: ByteString) -> String? {
        bytes.bytes.count <= variableBytesMax && !bytes.bytes.contains(0) ? bytes.text : nil
    }

    /// Returns a descriptor for the child to inherit. The file has no name, so that a killed
    /// kvctl leaves no secret behind.
    private static func unnamedFile(_ value: ByteString) throws -> Int32 {
        var path = Array((NSTemporaryDirectory() + "/kvctl-XXXXXX").utf8CString)
        let file = mkstemp(&path)
        guard file >= 0 else {
            throw CommandError(
                "\(NSTemporaryDirectory()): \(String(cString: strerror(errno))). Set TMPDIR.")
        }
        unlink(path)
        do { try FileHandle(fileDescriptor: file).write(contentsOf: value.bytes) } catch {
            close(file)
            throw error
        }
        return file
    }
}

extension WatchFollower.Change {
    init(_ change: KeysResponse) {
        let node = change.node
        self.init(
            index: node.modifiedIndex, action: change.action.rawValue, key: ByteString(node.key),
            value: node.value.map { ByteString($0) }, isDirectory: node.isDirectory)
    }
}
