package import RaftModel

/// Logs that hold different entries under one index and term.
///
/// Raft rules that out, but a majority that goes back to copies of its disks can repeat a term. So
/// wherever two kvds would take a match on trust, the sender adds a fingerprint of its entry:
///
///     a leader's probe                      the entry before those that it carries
///     a response with the commit index      the entry there
extension Raft {
    /// Whether a message shows that its sender has other entries than this log in the same place.
    /// `step(_:)` does not check that.
    package func diverges(from message: Message) -> Bool {
        switch message.kind {
        case .append:
            guard message.term >= term else { return false }
            return log.hasRival(among: message.entries)
                || (hasOtherEntry(than: message) && log.term(at: message.index) == message.logTerm)
        case .appendResponse:
            guard role == .leader, message.term == term, !message.reject else { return false }
            return message.index > log.lastIndex || hasOtherEntry(than: message)
        case .propose:
            // Its commands may need a state that this log never had, such as that v3 is on.
            return role == .leader && message.term == term && message.commit > log.lastIndex
        default: return false
        }
    }

    private func hasOtherEntry(than message: Message) -> Bool {
        message.fingerprint != 0
            && ![0, message.fingerprint].contains(log.fingerprint(at: message.index))
    }

    func addFingerprint(to message: inout Message) {
        if isKvd(message.to) { message.fingerprint = log.fingerprint(at: message.index) }
    }
}

extension RaftLog {
    /// Each term begins with an empty entry, so several can follow each other.
    private static let emptyEntriesMax: UInt64 = 16

    /// Identifies the last entry up to `index` that has data. Returns 0 if none is in memory.
    fileprivate func fingerprint(at index: UInt64) -> UInt64 {
        guard index <= lastIndex else { return 0 }
        let candidates = (index - min(index, Self.emptyEntriesMax)...index).reversed().lazy
        let entry = candidates.compactMap(entry(at:)).first { !$0.data.isEmpty }
        return entry.flatMap { $0.isFromLeader ? $0.fingerprint : nil } ?? 0
    }

    fileprivate func hasRival(among others: [Entry]) -> Bool {
        guard let first = others.first, first.index <= lastIndex else { return false }
        return others.contains { other in
            entry(at: other.index).map {
                $0.isFromLeader && $0.term == other.term && $0.data != other.data
            } ?? false
        }
    }
}

extension Entry {
    /// Each founder writes the entries of the first term by itself.
    fileprivate var isFromLeader: Bool { term > 1 }
}
