import Glibc

/// The text of `--wal-archive-command`. No shell runs it, so a name is never more than an argument.
struct CommandTemplate: Sendable {
    let words: [String]
    /// The first character outside quotes that only a shell understands. The program would take the
    /// words around it for files: `gzip < %p` would replace the archive's own.
    let shellOperator: Character?

    /// Splits the text at blanks outside quotes. Returns nil if it has no word, or an open quote.
    init?(_ text: String) {
        var (words, word, quote) = ([String](), String?.none, Character?.none)
        var operators: [Character] = []
        let characters = Array(text) + [" "]
        for (character, next) in zip(characters, characters.dropFirst() + [" "]) {
            if quote == nil, Self.isOperator(character, before: next) {
                operators.append(character)
            }
            if character == quote {
                quote = nil
            } else if quote == nil, character == "'" || character == "\"" {
                (quote, word) = (character, word ?? "")
            } else if quote == nil, character.isWhitespace {
                if let whole = word.take() { words.append(whole) }
            } else {
                word = (word ?? "") + String(character)
            }
        }
        guard quote == nil, !words.isEmpty else { return nil }
        (self.words, shellOperator) = (words, operators.first)
    }

    /// A URL can have `&` and `;` between its parameters.
    private static func isOperator(_ character: Character, before next: Character) -> Bool {
        switch character {
        case "<", ">", "|", "`": true
        case "&", ";": next.isWhitespace || next == "&"
        case "$": next == "("
        default: false
        }
    }

    /// Whether the program is where the system would look for it.
    var isInstalled: Bool {
        guard !words[0].contains("/") else { return access(words[0], X_OK) == 0 }
        let folders = getenv("PATH").map { String(cString: $0) } ?? "/bin:/usr/bin"
        return folders.split(separator: ":").contains { access("\($0)/\(words[0])", X_OK) == 0 }
    }

    /// `%p` is the file's path, and `%f` its name within the archive. Without either, both follow
    /// as the last two arguments.
    func arguments(path: String, name: String) -> [String] {
        let filled = words.map { word in
            word.split(separator: "%p", omittingEmptySubsequences: false)
                .map { String($0).replacing("%f", with: name) }.joined(separator: path)
        }
        return filled == words ? words + [path, name] : filled
    }
}
