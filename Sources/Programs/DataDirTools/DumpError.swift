import StorageIO

/// Why a command failed. The description names the file and says what to do.
package struct DumpError: Error, Equatable, Sendable, CustomStringConvertible {
    package var description: String
    /// Whether the arguments are wrong, whatever the files contain.
    package var isUsage = false
    /// Whether an export was refused for the v3 data that it would drop.
    package var concernsV3 = false

    package init(_ description: String) { self.description = description }

    package static func usage(_ description: String) -> DumpError {
        var error = DumpError(description)
        error.isUsage = true
        return error
    }

    /// Runs `body`, and keeps the description of its error.
    static func catching<Result: ~Copyable, Failure: Error>(
        _ body: () throws(Failure) -> Result
    ) throws(DumpError) -> Result {
        do throws(Failure) { return try body() } catch {
            throw DumpError("\(error)")
        }
    }
}

extension FileStorage {
    /// Returns nil if nothing is at the path.
    func lookUp(_ path: String) throws(DumpError) -> StorageKind? {
        try DumpError.catching { () throws(StorageError) in try kind(of: path) }
    }
}
