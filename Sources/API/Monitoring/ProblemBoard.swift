/// A problem of a member, for `/v2/status`.
package struct Problem: Equatable, Sendable {
    /// One or two words that stay the same while the problem lasts.
    package var name: String
    /// A sentence for people, with figures.
    package var text: String
    /// Says what to do.
    package var help: String

    package init(_ name: String, _ text: String, help: String) {
        (self.name, self.text, self.help) = (name, text, help)
    }
}

/// The current problems with their beginnings, updated about once a second.
struct ProblemBoard {
    struct Entry: Equatable {
        var problem: Problem
        /// Unix nanoseconds.
        let since: Int64
        /// Monotonic nanoseconds.
        let begun: Int64
    }

    /// The oldest first.
    private(set) var entries: [Entry] = []
    /// When the last problem ended, or the first check found none; in Unix nanoseconds. nil while
    /// there are problems.
    private(set) var wellSince: Int64?

    /// Updates the list with the problems that were found now.
    ///
    /// - Parameters:
    ///   - now: monotonic nanoseconds.
    ///   - wall: Unix nanoseconds.
    mutating func update(_ found: [Problem], now: Int64, wall: Int64) {
        entries.removeAll { old in !found.contains { $0.name == old.problem.name } }
        for problem in found {
            if let index = entries.firstIndex(where: { $0.problem.name == problem.name }) {
                entries[index].problem = problem
            } else {
                entries.append(Entry(problem: problem, since: wall, begun: now))
            }
        }
        wellSince = entries.isEmpty ? wellSince ?? wall : nil
    }
}
