import DataDirTools
import Foundation
import StorageIO

/// The lines that were typed in the shell, without passwords.
struct ShellHistory {
    private(set) var lines: [String] = []
    /// nil if the lines are not saved.
    private let path: String?

    private static let linesMax = 1000
    private static let userOptions = ["-u", "--user", "--other-user"]

    init(path: String?) {
        self.path = path
        let bytes = path.flatMap { try? InputFile.read($0, bytesMax: 16 << 20) } ?? []
        // The file of kvctl 0.2.0 can have passwords. They go with the next line that is saved.
        lines = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
            .suffix(Self.linesMax).compactMap { Self.withoutPasswords(String($0)) }
    }

    /// Lines that begin with a space are not kept, nor is one that repeats the last.
    mutating func add(_ typed: String) {
        guard !typed.hasPrefix(" "), let line = Self.withoutPasswords(typed), line != lines.last
        else { return }
        lines = (lines + [line]).suffix(Self.linesMax)
        guard let path else { return }
        let bytes = Array((lines.joined(separator: "\n") + "\n").utf8)
        // Only the owner may read the file from the start, because values may be secrets.
        try? PosixStorage().open(path, for: .replacing).write(bytes, at: 0)
        if (try? PosixStorage().kind(of: path)) == .file { chmod(path, 0o600) }
    }

    /// Keeps the names of users, so that the line asks for their passwords when it runs again.
    /// Returns nil if a quote is not closed.
    static func withoutPasswords(_ line: String) -> String? {
        guard let words = ShellWords.split(line) else { return nil }
        // `user add` takes NAME:PASSWORD, and a user may try `user passwd NAME PASSWORD`.
        let userCommand = words.indices.first {
            words[$0] == "user" && !words[..<$0].contains(where: Kvctl.commandNames.contains)
        }
        let kept = words.indices.compactMap { index -> String? in
            let word = words[index]
            let isUser =
                index > 0 && userOptions.contains(words[index - 1])
                || userOptions.contains(where: word.hasPrefix)
                || index > userCommand ?? .max && !word.contains("://")
            if index >= 2, words[index - 2] == "passwd", !word.hasPrefix("-"),
                !words[index - 1].hasPrefix("-")
            {
                return nil
            }
            return isUser
                ? String(word.prefix { $0 != ":" }) : word.replacing(/:\/\/[^\/,]*@/, with: "://")
        }
        return kept == words ? line : kept.map(ByteText.shellWord).joined(separator: " ")
    }
}
