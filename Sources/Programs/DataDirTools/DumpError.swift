import StorageIO

/// Why a command failed. The description names the file and says what to do.
package struct DumpError: Error, Equatable, Sendable, CustomStringConvertible {
    package var description: String
    /// Whether the arguments are wrong, whatever the files contain.
    package var isUsage = false
    /// Whether an export was refused for the v3 data that it would drop.
    package var concernsV3 = false
    /// The refusal of a point or a history, with its choices.
    package private(set) var cause: BackupError?
    /// Whether a call to the disk failed, and so told nothing about a file.
    private(set) var isDiskFailure = false

    package init(_ description: String) { self.description = description }

    init(_ error: BackupError) { (description, cause) = (error.description, error) }

    package static func usage(_ description: String) -> DumpError {
        var error = DumpError(description)
        error.isUsage = true
        return error
    }

    /// Returns the description with a whole command for each choice.
    ///
    /// - Parameter command: the words of the command that has failed.
    package func description(for command: [String]) -> String {
        guard let cause else { return description }
        return cause.choices.reduce(cause.problem) { text, choice in
            let words = choice.applied(to: command).map(ByteText.shellWord)
            return text + "\n  \(choice.summary):\n    " + words.joined(separator: " ")
        }
    }

    /// Runs `body`, and keeps the description of its error.
    static func catching<Result: ~Copyable, Failure: Error>(
        _ body: () throws(Failure) -> Result
    ) throws(DumpError) -> Result {
        do throws(Failure) { return try body() } catch {
            var failure = (error as? BackupError).map { DumpError($0) } ?? DumpError("\(error)")
            failure.isDiskFailure = (error as? StorageError)?.isMissing == false
            throw failure
        }
    }
}

extension FileStorage {
    /// Returns nil if nothing is at the path.
    func lookUp(_ path: String) throws(DumpError) -> StorageKind? {
        try DumpError.catching { () throws(StorageError) in try kind(of: path) }
    }
}
