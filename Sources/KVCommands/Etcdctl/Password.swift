internal import Foundation
internal import Glibc

/// Asks for a password as etcdctl does: prompts on standard output and disables echo with `stty`.
///
/// If standard input is not a terminal, `stty` prints an error on standard error, as with etcdctl.
enum Password {
    /// Reads the line without a prompt if standard input is not a terminal.
    static func askQuietly(_ prompt: String) -> String {
        isatty(STDIN_FILENO) == 1 ? ask(prompt) : line()
    }

    static func ask(_ prompt: String) -> String {
        Console.print(prompt, terminator: "")
        stty("-echo")
        let password = line()
        stty("echo")
        Console.print("")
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
