/// A few committed entries that identify a member's log within its history.
///
/// Copies of data dirs have their history's name. If a majority goes back to such copies, it elects
/// a leader and writes other entries than the dir that was left out. Their marks show that.
///
///     the later dir   term 5 ───────────────────┤ 200
///     the copies      term 5 ──┤ 100  term 6 ──▶
package struct TermMarks: Sendable {
    /// The first SYNC of a term. Its time tells two leaders of one term apart.
    private struct Start: Equatable {
        let index: UInt64
        let term: UInt64
        let time: UInt64
    }

    private static let startsMax = 16
    private static let prefix = "terms="

    private var starts: [Start] = []
    /// The first SYNCs up to this term are applied, or may be within a snapshot.
    private var passedTerm: UInt64 = 0
    /// The last applied entry.
    package var end: (index: UInt64, term: UInt64) = (0, 0)

    package init() {}

    package mutating func appliedSync(index: UInt64, term: UInt64, time: Int64) {
        guard term > passedTerm else { return }
        passedTerm = term
        add([Start(index: index, term: term, time: UInt64(bitPattern: time))])
    }

    package mutating func restoredSnapshot(term: UInt64) { passedTerm = max(passedTerm, term) }

    /// Takes the marks of an earlier run. Those after `commit` may be of a log that was replaced.
    package mutating func recall(_ earlier: TermMarks, through commit: UInt64) {
        var kept = TermMarks()
        kept.starts = earlier.starts.filter { $0.index <= commit }
        if !contradicts(kept) { add(kept.starts) }
    }

    private mutating func add(_ new: [Start]) {
        let all = starts.filter { old in !new.contains { $0.term == old.term } } + new
        starts = all.sorted { $0.term < $1.term }.suffix(Self.startsMax)
    }

    /// Whether no log has the entries of both. Terms never fall within a log.
    package func contradicts(_ other: TermMarks) -> Bool {
        let hasRival = starts.contains { own in
            other.starts.contains { $0.term == own.term && $0 != own }
        }
        return hasRival || hasLaterTerm(than: other) || other.hasLaterTerm(than: self)
    }

    private func hasLaterTerm(than other: TermMarks) -> Bool {
        let theirs = other.entries
        return entries.contains { own in
            theirs.contains { own.index <= $0.index && own.term > $0.term }
        }
    }

    private var entries: [(index: UInt64, term: UInt64)] {
        starts.map { ($0.index, $0.term) } + [end]
    }
}

extension TermMarks: Equatable {
    /// Ignores `end`, so that a member notes its claim once a term.
    package static func == (a: TermMarks, b: TermMarks) -> Bool { a.starts == b.starts }
}

// MARK: - Format

extension TermMarks {
    /// The end, and then each start. Numbers are in hex.
    ///
    ///     terms=INDEX.TERM.INDEX.TERM.TIME.INDEX.TERM.TIME…
    var word: String? {
        let numbers = [end.index, end.term] + starts.flatMap { [$0.index, $0.term, $0.time] }
        return numbers == [0, 0] ? nil : Self.prefix + numbers.dottedHex
    }

    init?(word: some StringProtocol) {
        guard word.starts(with: Self.prefix),
            let numbers = [UInt64](dottedHex: word.dropFirst(Self.prefix.count)),
            numbers.count % 3 == 2
        else { return nil }
        end = (numbers[0], numbers[1])
        starts = stride(from: 2, to: numbers.count, by: 3).suffix(Self.startsMax).map {
            Start(index: numbers[$0], term: numbers[$0 + 1], time: numbers[$0 + 2])
        }
    }
}
