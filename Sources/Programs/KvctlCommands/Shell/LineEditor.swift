import Foundation

/// Reads lines from a terminal, with the usual keys, history and completion.
struct LineEditor {
    /// The word before the cursor, without quotes, and the words that begin with it.
    typealias Completions = (typed: String, candidates: [String])

    let history: [String]
    let complete: (_ line: String) async -> Completions

    /// Nil at the end of the input.
    func readLine(prompt: String) async -> String? {
        guard let terminal = RawTerminal() else { return nil }
        defer { terminal.restore() }
        var line = LineBuffer()
        var index = history.count
        while true {
            show(prompt, line)
            guard let key = RawTerminal.nextKey() else { return nil }
            switch key {
            case .text(let text): line.insert(text)
            case .enter:
                Console.draw("\r\n")
                return line.text
            case .end where line.characters.isEmpty:
                Console.draw("\r\n")
                return nil
            case .end, .delete: line.deleteForward()
            case .interrupt:
                Console.draw("^C\r\n")
                line = LineBuffer()
            case .backspace: line.deleteBackward()
            case .left: line.move(by: -1)
            case .right: line.move(by: 1)
            case .home: line.moveToStart()
            case .last: line.moveToEnd()
            case .cutEnd: line.deleteToEnd()
            case .cutStart: line.deleteToStart()
            case .cutWord: line.deleteWord()
            case .clear: Console.draw("\u{1b}[H\u{1b}[2J")
            case .up where index > 0:
                index -= 1
                line = LineBuffer(history[index])
            case .down where index < history.count:
                index += 1
                line = LineBuffer(index < history.count ? history[index] : "")
            case .tab: await expand(&line)
            case .up, .down, .other: break
            }
        }
    }

    private func show(_ prompt: String, _ line: LineBuffer) {
        let back = line.characters.count - line.cursor
        let move = back > 0 ? "\u{1b}[\(back)D" : ""
        Console.draw("\r\u{1b}[K\(prompt)\(TerminalText.escaped(Array(line.text.utf8)))\(move)")
    }

    private func expand(_ line: inout LineBuffer) async {
        let (typed, candidates) = await complete(line.beforeCursor)
        guard let first = candidates.first else { return }
        let common = candidates.dropFirst().reduce(first) { $0.commonPrefix(with: $1) }
        if common.count > typed.count {
            let rest = common.dropFirst(typed.count)
            let isQuoted = ShellWords.split(line.beforeCursor) == nil
            line.insert(isQuoted ? String(rest) : ShellWords.escaped(rest))
            if candidates.count == 1, !isQuoted, !common.hasSuffix("/") { line.insert(" ") }
        } else if candidates.count > 1 {
            Console.draw("\r\n" + candidates.prefix(100).joined(separator: "  ") + "\r\n")
        }
    }
}
