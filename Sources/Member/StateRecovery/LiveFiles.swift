/// Reads a member's files beside its server, which makes snapshots and then releases segments that
/// the reader may still need.
package enum LiveFiles {
    package static let attemptsMax = 10

    /// Calls `read` again if it fails and the snapshots have changed meanwhile.
    ///
    /// - Parameter failure: makes the error for files that change every time.
    package static func read<Snapshots: Equatable, Value, Failure: Error>(
        _ walPath: String, snapshots: () throws(Failure) -> Snapshots,
        failure: (String) -> Failure, _ read: (Snapshots) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        for _ in 0..<attemptsMax {
            let before = try snapshots()
            do throws(Failure) { return try read(before) } catch {
                guard try snapshots() != before else { throw error }
            }
        }
        throw failure("\(walPath) changes faster than it can be read. Try again.")
    }
}
