import ArgumentParser
import Foundation
import KVClient
import StorageIO

extension Kvctl {
    struct Edit: GroupedKeyCommand {
        static let configuration = CommandConfiguration(
            abstract: "Change a value in $EDITOR.",
            discussion: """
                The value is written only if you have changed it, and no other client has in the \
                meantime. Otherwise the difference is shown and your text is kept in a file. A \
                missing key is created if you save a value. A TTL keeps counting down.
                """)
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: KeyArguments

        func run() async throws {
            let space = try connection.keySpace()
            let before = try await current(space)
            let text = EditedText(before?.value ?? "")
            let path = NSTemporaryDirectory() + "kvctl-\(UUID().uuidString).txt"
            try write(text.shown, to: path)
            let (status, saved) = try await edit(path)
            guard let new = text.value(afterSaving: saved) else {
                unlink(path)
                Console.note("kvctl: \(key) \(before == nil ? "was not made" : "is unchanged")")
                if before == nil { await connection.hintAtOtherAPI(key) }
                throw Exit(status == 0 ? 0 : 1)
            }
            do {
                guard status == 0 else {
                    throw CommandError("the editor exited with status \(status)")
                }
                if try await space.replace(before, at: ByteString(key), by: new) {
                    unlink(path)
                    return
                }
                try await showDifference(space, path)
            } catch {
                Console.note("kvctl: \(error)")
            }
            throw CommandError("Your text is in \(path)")
        }

        private func current(_ space: any KeySpace) async throws -> Entry? {
            switch try await space.lookUp(ByteString(key)) {
            case .absent: return nil
            case .belowKey(let above): throw CommandError("\(above) is a key, not a directory")
            case .present(let entry):
                guard entry.value != nil else { throw CommandError("\(key) is a directory") }
                guard !entry.isLossy else {
                    throw CommandError(
                        "\(key) has bytes that are not UTF-8, which the v2 API does not return. "
                            + "Use kvctl set to replace the whole value")
                }
                return entry
            }
        }

        private func write(_ bytes: [UInt8], to path: String) throws {
            // Foundation would make the file readable by all at first.
            try? PosixStorage().remove(path)
            try PosixStorage().open(path, for: .creating).write(bytes, at: 0)
        }

        private func edit(_ path: String) async throws -> (status: Int32, saved: [UInt8]) {
            let editor = Environment.value(of: "VISUAL") ?? Environment.value(of: "EDITOR") ?? "vi"
            // $EDITOR may have arguments of its own.
            let child = try ChildProcess.start(["/bin/sh", "-c", "\(editor) \"$1\"", "sh", path])
            let status = await child.end()
            do { return (status, try InputFile.read(path, bytesMax: Console.valueBytesMax)) } catch
            {
                throw CommandError("\(path): \(error). \(key) is unchanged")
            }
        }

        private func showDifference(_ space: any KeySpace, _ path: String) async throws {
            Console.note(
                "kvctl: another client changed \(key) during the edit (- current, + yours):")
            let (theirs, difference) = (path + ".theirs", path + ".diff")
            defer { for file in [theirs, difference] { unlink(file) } }
            try write(EditedText(try await current(space)?.value ?? "").shown, to: theirs)
            try write([], to: difference)
            // The output goes through kvctl, because the other client's value may have escapes.
            let child = try ChildProcess.start([
                "/bin/sh", "-c", "diff -u --label now --label yours \"$1\" \"$2\" >\"$3\"", "sh",
                theirs, path, difference,
            ])
            _ = await child.end()
            let lines = try InputFile.read(difference, bytesMax: 3 * Console.valueBytesMax)
            Console.error(String(decoding: lines, as: UTF8.self), terminator: "")
        }
    }
}

/// A value on its way through an editor, without what editors add by themselves.
struct EditedText {
    private let old: [UInt8]

    private static let newline = UInt8(ascii: "\n")
    private static let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]

    init(_ value: ByteString) { old = value.bytes }

    /// Editors expect a final newline.
    var shown: [UInt8] { old.last == Self.newline ? old : old + [Self.newline] }

    /// Returns the value to write; nil if it is unchanged.
    func value(afterSaving saved: [UInt8]) -> ByteString? {
        guard saved != shown else { return nil }
        var new = saved
        if new.starts(with: Self.byteOrderMark), !old.starts(with: Self.byteOrderMark) {
            new.removeFirst(Self.byteOrderMark.count)
        }
        if !old.contains(0x0D) { new.replace([0x0D, Self.newline], with: [Self.newline]) }
        if old.last != Self.newline, new.last == Self.newline { new.removeLast() }
        return new == old ? nil : ByteString(new)
    }
}
