import Glibc
import KvctlCommands
import NIOCore
import Platform

/// `kvctl`, and etcdctl 2.3.8 or 3.5 when it is called `etcdctl`.
@main
enum Kvctl {
    static func main() async {
        // `write` reports a closed pipe with EPIPE.
        Console.ignoreBrokenPipes()
        NIOSingletons.groupLoopCountSuggestion = Processors.usableCount
        let program = arguments.first?.text ?? "kvctl"
        let words = Array(arguments.dropFirst())
        let code =
            if EtcdctlCommands.isSelected(byProgram: program) {
                await EtcdctlCommands.run(words, program: program)
            } else {
                await KvctlCommands.run(texts(of: words))
            }
        Console.finish()
        exit(code)
    }

    /// Names and passwords keep their bytes.
    private static func texts(of words: [CommandWord]) -> [String] {
        let options = ["-u", "--user", "--other-user"]
        let isAboutUsers = words.contains("user") || words.contains("role")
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
