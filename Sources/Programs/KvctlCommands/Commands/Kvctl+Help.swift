import ArgumentParser

extension Kvctl {
    struct Completion: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print a completion script for a shell.",
            discussion: """
                bash: kvctl completion bash > /etc/bash_completion.d/kvctl
                zsh:  kvctl completion zsh > /usr/share/zsh/site-functions/_kvctl
                fish: kvctl completion fish > /usr/share/fish/vendor_completions.d/kvctl.fish
                """)
        @Argument(help: "bash, zsh or fish.", completion: .list(["bash", "zsh", "fish"]))
        var shell: String

        func run() async throws {
            guard let shell = CompletionShell(rawValue: shell) else {
                throw CommandError.usage("\(shell) is not bash, zsh or fish")
            }
            Console.print(Kvctl.completionScript(for: shell))
            if shell == .bash { Console.print(BashCompletion.script) }
        }
    }

    struct Manual: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print the manual page.",
            discussion: "kvctl manual > /usr/share/man/man1/kvctl.1")

        func run() async throws {
            Console.print(try ManualPage(Kvctl._dumpHelp()).text, terminator: "")
        }
    }
}
