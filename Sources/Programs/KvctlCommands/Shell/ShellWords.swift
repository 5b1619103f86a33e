/// Splits a line into words as a shell does. Supports only quotes and backslashes.
enum ShellWords {
    /// Splits a line that is being typed. `last` is the word at its end, which may be empty.
    static func split(unfinished line: String) -> (words: [String], last: String)? {
        for quote in ["", "'", "\""] {
            guard var words = split(line + "\u{1}" + quote), let last = words.popLast() else {
                continue
            }
            return (words, String(last.dropLast()))
        }
        return nil
    }

    /// Returns the text with a backslash before each character that `split` would interpret.
    static func escaped(_ text: some StringProtocol) -> String {
        text.map { $0.isWhitespace || "'\"\\".contains($0) ? "\\\($0)" : "\($0)" }.joined()
    }

    /// Nil if a quote is not closed.
    static func split(_ line: String) -> [String]? {
        var words: [String] = []
        var word: String?
        var quote: Character?
        var isEscaped = false
        for character in line {
            if isEscaped {
                word = (word ?? "") + String(character)
                isEscaped = false
            } else if character == "\\", quote != "'" {
                isEscaped = true
            } else if character == quote {
                quote = nil
            } else if quote != nil {
                word = (word ?? "") + String(character)
            } else if character == "'" || character == "\"" {
                (quote, word) = (character, word ?? "")
            } else if character.isWhitespace {
                if let word { words.append(word) }
                word = nil
            } else {
                word = (word ?? "") + String(character)
            }
        }
        guard quote == nil, !isEscaped else { return nil }
        return words + [word].compactMap(\.self)
    }
}
