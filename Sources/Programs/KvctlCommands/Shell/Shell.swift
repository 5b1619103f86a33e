internal import ArgumentParser
internal import CommandSupport
internal import Foundation

/// The interactive shell that `kvctl` starts on a terminal if no command is given.
struct Shell {
    private static let commands = (Kvctl.commandNames + ["exit"]).sorted()

    func run() async -> Int32 {
        let home = ProcessInfo.processInfo.environment["HOME"]
        let client = try? ConnectionOptions.parse([]).client()
        let editor = LineEditor(historyPath: home.map { "\($0)/.kvctl_history" }) { line in
            let words = line.split(separator: " ", omittingEmptySubsequences: false)
            guard words.count > 1 else { return Self.commands.filter { $0.hasPrefix(line) } }
            guard let word = words.last, let client else { return [] }
            return await KeyCompletion.candidates(String(word), client)
        }
        Console.print("Commands are those of kvctl --help. Tab completes, exit or Ctrl-D ends.")
        while let line = await editor.readLine(prompt: "kvctl> ") {
            guard let words = ShellWords.split(line) else {
                Console.error("a quote is not closed")
                continue
            }
            guard let first = words.first else { continue }
            if first == "exit" || first == "quit" { return 0 }
            editor.remember(line)
            // Each command runs in its own process, so that an interrupt does not end the shell.
            guard let program = Bundle.main.executablePath,
                let child = try? ChildProcess.start([program] + words)
            else { return 1 }
            InterruptPause.during { _ = child.wait() }
        }
        return 0
    }
}
