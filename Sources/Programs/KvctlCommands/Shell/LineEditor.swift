internal import CommandSupport
internal import Foundation
internal import Glibc

/// Reads lines from a terminal, with the usual keys, history and completion.
final class LineEditor {
    /// Returns the completions for the word before the cursor.
    typealias Completer = (_ line: String) async -> [String]

    private var history: [String]
    private let historyPath: String?
    private let complete: Completer

    private static let historyMax = 1000

    /// - Parameter historyPath: the file that keeps the history; nil if it is not saved.
    init(historyPath: String?, complete: @escaping Completer) {
        (self.historyPath, self.complete) = (historyPath, complete)
        let text = historyPath.flatMap { try? String(contentsOfFile: $0, encoding: .utf8) }
        history = (text ?? "").split(separator: "\n").map(String.init)
    }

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
                Console.print("\r")
                return line.text
            case .end where line.characters.isEmpty:
                Console.print("\r")
                return nil
            case .end, .delete: line.deleteForward()
            case .interrupt:
                Console.print("^C\r")
                line = LineBuffer()
            case .backspace: line.deleteBackward()
            case .left: line.move(by: -1)
            case .right: line.move(by: 1)
            case .home: line.moveToStart()
            case .last: line.moveToEnd()
            case .cutEnd: line.deleteToEnd()
            case .cutStart: line.deleteToStart()
            case .cutWord: line.deleteWord()
            case .clear: Console.print("\u{1b}[H\u{1b}[2J", terminator: "")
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
        Console.print("\r\u{1b}[K\(prompt)\(line.text)\(move)", terminator: "")
    }

    private func expand(_ line: inout LineBuffer) async {
        let typed = line.beforeCursor
        let word = typed.split(separator: " ", omittingEmptySubsequences: false).last ?? ""
        let candidates = await complete(typed)
        guard let first = candidates.first else { return }
        let common = candidates.dropFirst().reduce(first) { $0.commonPrefix(with: $1) }
        if common.count > word.count {
            line.insert(String(common.dropFirst(word.count)))
            if candidates.count == 1, !common.hasSuffix("/") { line.insert(" ") }
        } else if candidates.count > 1 {
            Console.print("\r\n" + candidates.prefix(100).joined(separator: "  ") + "\r")
        }
    }

    /// Lines that begin with a space are not kept, nor is one that repeats the last.
    func remember(_ line: String) {
        guard !line.isEmpty, !line.hasPrefix(" "), line != history.last else { return }
        history.append(line)
        history.removeFirst(max(0, history.count - Self.historyMax))
        guard let historyPath else { return }
        let data = Data((history.joined(separator: "\n") + "\n").utf8)
        // Only the owner may read the file, because values may be secrets.
        _ = FileManager.default.createFile(
            atPath: historyPath, contents: data, attributes: [.posixPermissions: 0o600])
    }
}
