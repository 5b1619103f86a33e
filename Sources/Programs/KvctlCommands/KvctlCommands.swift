import Glibc
import NIOCore
import Platform

/// Implements the program `kvctl`, which is etcdctl or etcdutl when it is called by that name.
///
///     Kvctl        the root command, and the exit codes
///     Commands/    the subcommands, by topic
///     KeySpace/    the keys of each API, for the commands that work alike on both
///     V3/          what the commands do in v3
///     Lock/        the locks of `lock`, and the process group of its command
///     Import/      the format of `export`, and `import`
///     Past/        `history` and `undo`
///     Status/      the state of members and cluster
///     Shell/       the interactive shell and its line editor
///     Mirror/      `kvctl mirror`, which copies keys to another cluster and follows their changes
///     Etcdctl/     etcdctl 2 and 3, and etcdutl, which share no syntax or output with the above
///     Support/     what all dialects share: streams, prompts, the choice of v2 or v3, and locks
package enum KvctlCommands {
    package static func main() async {
        // `write` reports a closed pipe with EPIPE.
        Console.ignoreBrokenPipes()
        InheritedState.resetChildSignal()
        NIOSingletons.groupLoopCountSuggestion = Processors.usableCount
        let program = arguments.first?.text ?? "kvctl"
        let words = Array(arguments.dropFirst())
        let code =
            if Etcdctl3Tool.etcdctl.isSelected(byProgram: program) {
                await EtcdctlCommands.run(words, program: program)
            } else if Etcdctl3Tool.etcdutl.isSelected(byProgram: program) {
                await Etcdctl3App(words, as: .etcdutl).run()
            } else {
                await runKvctl(ShellCommand.takeWords(arguments: words) ?? words)
            }
        Console.finish()
        exit(code)
    }

    private static func runKvctl(_ words: [CommandWord]) async -> Int32 {
        let texts = texts(of: words)
        for (word, text) in zip(words, texts)
        where text == word.text && !text.utf8.elementsEqual(word.bytes) {
            Console.note(
                "kvctl: an argument is not UTF-8. Give such a value on standard input, and name "
                    + "such a key with etcdctl.")
            return 2
        }
        return await Kvctl.run(texts)
    }

    /// Names and passwords keep their bytes.
    private static func texts(of words: [CommandWord]) -> [String] {
        let options = ["-u", "--user", "--other-user"]
        let command = Kvctl.commandFirst(words.map(\.text)).first
        let isAboutUsers = command == "user" || command == "role"
        return zip([""] + words, words).map { previous, word in
            let isName = options.contains { previous.text == $0 || word.text.hasPrefix($0) }
            return isAboutUsers || isName ? word.exactText : word.text
        }
    }

    /// The command line as bytes, because `CommandLine.arguments` replaces invalid UTF-8.
    private static var arguments: [CommandWord] {
        (0..<Int(CommandLine.argc)).compactMap { index in
            CommandLine.unsafeArgv[index].map { word in
                CommandWord(bytes: Array(UnsafeRawBufferPointer(start: word, count: strlen(word))))
            }
        }
    }
}
