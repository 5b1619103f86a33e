import Foundation

/// Runs a line of the shell in its own process, so that an interrupt does not end the shell.
///
/// The words travel in variables, because other users can read a command line.
enum ShellCommand {
    /// The first argument of that process. The second is the number of words.
    private static let request = "---shell-command"

    private static func variable(_ number: Int) -> String { "KVCTL_SHELL_WORD_\(number)" }

    /// - Parameter user: `USER:PASSWORD`, unless the words name a user.
    static func start(_ words: [String], user: String?) -> ChildProcess? {
        guard let program = Bundle.main.executablePath else { return nil }
        var variables = words.indices.map { (name: variable($0), value: words[$0]) }
        if let user { variables.append(("ETCDCTL_USERNAME", user)) }
        return try? ChildProcess.start([program, request, "\(words.count)"], adding: variables)
    }

    /// Returns nil unless the shell has started this process. Its own children get no word.
    static func takeWords(arguments: [CommandWord]) -> [CommandWord]? {
        guard arguments.count == 2, arguments[0].text == request,
            let count = Int(arguments[1].text)
        else { return nil }
        var words: [CommandWord] = []
        while words.count < count, let start = getenv(variable(words.count)) {
            let bytes = Array(UnsafeRawBufferPointer(start: start, count: strlen(start)))
            unsetenv(variable(words.count))
            words.append(CommandWord(bytes: bytes))
        }
        return words.count == count ? words : nil
    }
}
