import Storage
import StorageIO

/// Why an archive cannot be written or read. The text names the file and says what to do.
package struct BackupError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Kind: Sendable {
        /// A file is damaged or missing, or a call to the disk failed.
        case failure
        case pointNotCovered
        case historyNotChosen
        /// The point is not in the wanted `Lineage`.
        case otherHistory
    }

    package let kind: Kind
    package let problem: String
    package let choices: [RestoreChoice]
    /// Set if a file exists, but a call to read it has failed.
    private(set) var failedCall: StorageError?

    package init(_ problem: String, _ kind: Kind = .failure, choices: [RestoreChoice] = []) {
        (self.kind, self.problem, self.choices) = (kind, problem, choices)
    }

    init(_ error: SnapshotError) {
        self.init("\(error)")
        if case .storage(let cause) = error.code, !cause.isMissing { failedCall = cause }
    }

    package var description: String { problem + choices.map { "\n  \($0)" }.joined() }

    /// Runs `body`, and keeps the description of its error.
    static func catching<Result: ~Copyable, Failure: Error>(
        _ body: () throws(Failure) -> Result
    ) throws(BackupError) -> Result {
        do throws(Failure) { return try body() } catch {
            throw (error as? SnapshotError).map { BackupError($0) } ?? BackupError("\(error)")
        }
    }
}

/// One meaning of an ambiguous command, and the change of the command that selects it.
package struct RestoreChoice: Equatable, Sendable, CustomStringConvertible {
    package enum Change: Equatable, Sendable {
        case folder(String, inPlaceOf: String)
        case arguments([String])
    }

    package let summary: String
    package let change: Change

    package init(_ summary: String, _ change: Change) {
        (self.summary, self.change) = (summary, change)
    }

    package var description: String {
        switch change {
        case .folder(let path, _): "\(summary): \(path)"
        case .arguments(let words): "\(summary): \(words.joined(separator: " "))"
        }
    }

    /// Returns the words of the command that selects this choice.
    package func applied(to command: [String]) -> [String] {
        switch change {
        case .arguments(let words): return command + words
        case .folder(let path, let archive):
            // An archive can have the name of the program or its subcommand, which come first.
            let position = command.lastIndex { $0 == archive || $0.hasSuffix("=\(archive)") }
            return command.enumerated().map {
                $0 == position ? String($1.dropLast(archive.count)) + path : $1
            }
        }
    }
}
