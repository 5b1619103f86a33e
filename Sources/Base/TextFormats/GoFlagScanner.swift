/// Splits a command line by the rules of Go's `flag` package.
///
///     -flag  --flag  -flag=value  --flag=value  -flag value
///
/// Flags end at the first word that is not a flag, or after `--`. Words are bytes, because a value
/// need not be UTF-8. Source: `reference/cli.md` §1.
package struct GoFlagScanner {
    package enum Token: Equatable, Sendable {
        /// `value` is the text after `=`. Without one, a flag that is not a boolean has its value
        /// in `nextWord()`.
        case flag(name: String, value: [UInt8]?)
        /// A word such as `---a` or `-=a`.
        case malformed(String)
    }

    /// The words that have not been read.
    package private(set) var rest: ArraySlice<[UInt8]>
    private var isAtEnd = false

    private static let dash = UInt8(ascii: "-")
    private static let equals = UInt8(ascii: "=")

    package init(_ words: [[UInt8]]) { rest = words[...] }

    /// Returns the next flag, or nil if the flags have ended.
    package mutating func next() -> Token? {
        guard !isAtEnd, let word = rest.first, word.count > 1, word[0] == Self.dash else {
            return nil
        }
        rest.removeFirst()
        let text = word.dropFirst(word[1] == Self.dash ? 2 : 1)
        guard let first = text.first else {
            isAtEnd = true
            return nil
        }
        guard first != Self.dash, first != Self.equals else {
            return .malformed(String(decoding: word, as: UTF8.self))
        }
        let name = text.prefix { $0 != Self.equals }
        let value = name.count < text.count ? Array(text.dropFirst(name.count + 1)) : nil
        return .flag(name: String(decoding: name, as: UTF8.self), value: value)
    }

    /// Returns the next word, even if it looks like a flag, or nil if there is none.
    package mutating func nextWord() -> [UInt8]? { rest.popFirst() }
}
