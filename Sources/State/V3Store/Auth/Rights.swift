internal import V3Model

/// The keys that a user may read, or those that it may write. All users of a role share its cover,
/// so the memory does not grow with users times permissions.
struct Rights: Sendable {
    /// One for each role.
    var covers: [KeyCover] = []

    /// Returns a range of permitted keys that has `key`, or nil.
    func span(containing key: some ContiguousKey) -> KeyCover.Span? {
        for cover in covers {
            if let span = cover.span(containing: key) { return span }
        }
        return nil
    }

    /// Whether every key of `range` is permitted. An empty range counts as its first key.
    func contains(_ range: KeyRange) -> Bool {
        var key = range.key
        while let span = span(containing: key) {
            guard let end = span.end else { return true }
            if !range.isOpenEnded, span.reaches(range.end) { return true }
            key = end
        }
        return false
    }
}
