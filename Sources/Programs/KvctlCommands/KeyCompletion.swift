import ArgumentParser
import DataDirTools

/// Completes keys by asking the cluster that the command line names.
enum KeyCompletion {
    static let kind = CompletionKind.custom(complete)

    private static func complete(_ words: [String], _ index: Int, _ prefix: String) -> [String] {
        let before = Array(words.prefix(index).dropFirst())
        let found = Blocking.wait { await candidates(prefix, after: before) ?? [] } ?? []
        // The parser's script for bash expands these words as if they were typed.
        return CompletionShell.requesting == .bash
            ? found.filter { ByteText.shellWord($0) == $0 } : found
    }

    /// Returns the keys and directories that begin with `typed`; nil if no key stands after
    /// `words`. Directories end in a slash.
    ///
    /// - Parameter user: `USER:PASSWORD`, unless the words name a user.
    static func candidates(
        _ typed: String, after words: [String], user: String? = nil
    ) async -> [String]? {
        let mark = "\u{1}key"
        guard !typed.hasPrefix("-"),
            let command = try? Kvctl.parseAsRoot(Kvctl.commandFirst(words + [mark]))
                as? any KeyCommand,
            command.key == mark
        else { return nil }
        var connection = command.connection
        connection.user = connection.user ?? user
        (connection.timeout, connection.curl) = (TimeLimit(argument: "2s"), false)
        if let subject = command.subject,
            (try? await connection.chooseAPI(for: subject, isQuiet: true)) == nil
        {
            return []
        }
        guard !connection.asksForPassword, let space = try? connection.keySpace(),
            var names = try? await space.names(beginningWith: typed)
        else { return [] }
        // Shells end the word after a sole candidate. With its entries, they stop at the slash.
        if names.count == 1, let directory = names.first, directory.hasSuffix("/"),
            directory != typed
        {
            names += (try? await space.names(beginningWith: directory)) ?? []
        }
        return names.filter { TerminalText.escaped(Array($0.utf8)) == $0 }
    }
}

/// Completes keys for bash, which splits the words of a line at each `:` of a URL.
enum BashCompletion {
    /// The first argument with which the script calls kvctl.
    static let request = "---complete-key"

    /// Follows the parser's script, whose function completes everything else.
    static let script = """

        _kvctl_with_keys() {
            local keys line="${COMP_LINE::COMP_POINT}"
            if keys="$("${COMP_WORDS[0]}" \(request) "${line}" "${2}" 2>/dev/null)"; then
                COMPREPLY=()
                [[ -z "${keys}" ]] || mapfile -t COMPREPLY <<<"${keys}"
            else
                _kvctl "${@}"
            fi
        }

        complete -o filenames -F _kvctl_with_keys kvctl
        """

    /// Prints the replacements for `word`, and returns the exit code: 1 if it is no key.
    ///
    /// - Parameter word: the end of `line` that bash replaces.
    static func answer(line: String, word: String) async -> Int32 {
        guard let (words, typed) = ShellWords.split(unfinished: line),
            let names = await KeyCompletion.candidates(typed, after: Array(words.dropFirst()))
        else { return 1 }
        let replaced = ShellWords.split(unfinished: word)?.last ?? word
        let kept = typed.utf8.count - (typed.hasSuffix(replaced) ? replaced : typed).utf8.count
        Console.print(lines: names.map { Array($0.utf8.dropFirst(kept)) })
        return 0
    }
}
