internal import Foundation
internal import Glibc

/// Asks for a password on the terminal, and disables echo with `stty`.
package enum Password {
    /// Reads the line without a prompt if standard input is not a terminal.
    package static func askQuietly(_ prompt: String) -> String {
        isatty(STDIN_FILENO) == 1 ? ask(prompt, Console.prompt) : line()
    }

    /// Behaves as etcdctl if standard input is not a terminal: the prompt goes to standard output,
    /// and `stty` prints an error.
    package static func ask(_ prompt: String) -> String {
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

    private static func line() -> String {
        String(decoding: Console.readLine() ?? [], as: UTF8.self)
            .trimmingCharacters(in: .whitespaces)
    }

    private static func stty(_ mode: String) {
        guard let child = try? ChildProcess.start(["stty", mode]) else { return }
        _ = child.wait()
    }
}
