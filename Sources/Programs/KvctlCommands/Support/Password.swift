internal import Foundation
internal import Glibc
internal import V3Model

/// Asks for a password on the terminal, and disables echo with `stty`.
enum Password {
    /// Reads the line without a prompt if standard input is not a terminal.
    static func askQuietly(_ prompt: String) -> String {
        isatty(STDIN_FILENO) == 1 ? ask(prompt, Console.prompt) : line()
    }

    /// Behaves as etcdctl if standard input is not a terminal: the prompt goes to standard output,
    /// and `stty` prints an error.
    static func ask(_ prompt: String) -> String {
        guard isatty(STDIN_FILENO) != 1 else { return ask(prompt, Console.prompt) }
        return ask(prompt) { Console.print($0, terminator: "") }
    }

    private static func ask(_ prompt: String, _ show: (String) -> Void) -> String {
        show(prompt)
        stty("-echo")
        let password = line()
        stty("echo")
        show("\n")
        return password
    }

    /// v3 would admit anyone as a new user without a password, and lock out an existing one.
    static func nonEmpty(_ password: String) throws -> String {
        guard password.isEmpty else { return password }
        throw CommandError("the password is empty. Enter one, or give it on standard input.")
    }

    /// Returns the password in a file, which has no other text.
    static func read(from path: String) throws(InputFile.ReadError) -> String {
        let text = try InputFile.utf8(InputFile.read(path, bytesMax: 64 << 10))
        let lines = text.split { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }
            .map(trimmed).filter { !$0.isEmpty }
        guard let password = lines.first, lines.count == 1 else {
            throw InputFile.ReadError(
                description: "has \(lines.count) lines of text. Put only the password into it")
        }
        return password
    }

    private static func line() -> String {
        var line = (Console.readLine() ?? [])[...]
        // In big-endian UTF-16, half of the newline is left at the end.
        if line.starts(with: [0xFF, 0xFE]) || line.starts(with: [0xFE, 0xFF]) {
            if !line.count.isMultiple(of: 2) { line.removeLast() }
            line = ((try? InputFile.utf8(Array(line))) ?? Array(line))[...]
        }
        return trimmed(line)
    }

    private static func trimmed(_ line: ArraySlice<UInt8>) -> String {
        String(exactBytes: line)
            .trimmingCharacters(in: .whitespaces.union(CharacterSet(charactersIn: "\r\u{FEFF}")))
    }

    private static func stty(_ mode: String) {
        guard let child = try? ChildProcess.start(["stty", mode]) else { return }
        _ = child.wait()
    }
}
