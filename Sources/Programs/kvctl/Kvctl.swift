internal import CommandSupport
internal import EtcdctlCommands
internal import Glibc
internal import KvctlCommands
internal import NIOCore
internal import Platform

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
                await KvctlCommands.run(words.map(\.text))
            }
        Console.finish()
        exit(code)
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
