import RaftModel

extension Message {
    /// Whether this append shows that its leader's log lacks the committed entry with this index
    /// and term. Terms never fall within a log, so no earlier entry can have a higher one.
    func contradicts(committed last: UInt64, term lastTerm: UInt64) -> Bool {
        guard index < last else { return index == last && logTerm != lastTerm }
        return logTerm > lastTerm || entries.contains { $0.index <= last && $0.term > lastTerm }
    }
}
