package import RaftModel

/// A few committed entries that identify a member's log within its history.
///
/// Copies of data dirs have their history's name. If a majority goes back to such copies, it elects
/// a leader and writes other entries than the dir that was left out. Their marks show that.
///
///     the later dir   term 5 ───────────────────┤ 200
///     the copies      term 5 ──┤ 100  term 6 ──▶
package struct TermMarks: Sendable {
    package typealias Position = (index: UInt64, term: UInt64)

    /// The first SYNC of a term. Its time tells two leaders of one term apart.
    private struct Start: Equatable {
        let index: UInt64
        let term: UInt64
        let time: UInt64
    }

    /// The first entry of a term, which can lie well before its first SYNC.
    private struct Boundary: Equatable {
        let index: UInt64
        let term: UInt64
        let previousTerm: UInt64
        /// It identifies the next entry, as the first is empty. It is 0 until that is applied.
        var fingerprint: UInt64 = 0

        func isRival(of other: Boundary) -> Bool {
            term == other.term && fingerprint != 0 && ![0, fingerprint].contains(other.fingerprint)
        }
    }

    /// More would not fit the 32 KiB that every release reads of `member/history`.
    private static let termsMax = 128
    private static let recentTermsMax = 16

    private var starts: [Start] = []
    private var boundaries: [Boundary] = []
    /// The first SYNCs up to this term are applied, or may be within a snapshot.
    private var passedTerm: UInt64 = 0
    /// The last applied entry.
    package var end: Position = (0, 0)

    package init() {}

    /// The part that a member tells its peers. It compares theirs with all of its own.
    package var recent: TermMarks {
        var marks = self
        marks.starts = starts.suffix(Self.recentTermsMax)
        marks.boundaries = boundaries.suffix(Self.recentTermsMax)
        return marks
    }

    /// - Parameter last: the entry before it.
    package mutating func applied(_ entry: Entry, after last: Position) {
        if entry.term != last.term {
            guard last.term > 0 else { return }
            add([Boundary(index: entry.index, term: entry.term, previousTerm: last.term)])
        } else if let place = boundaries.firstIndex(where: { $0.index == last.index }) {
            boundaries[place].fingerprint = entry.fingerprint
        }
    }

    package mutating func appliedSync(index: UInt64, term: UInt64, time: Int64) {
        guard term > passedTerm else { return }
        passedTerm = term
        add([Start(index: index, term: term, time: UInt64(bitPattern: time))])
    }

    package mutating func restoredSnapshot(term: UInt64) { passedTerm = max(passedTerm, term) }

    /// Takes the marks of an earlier run, or of a snapshot's sender. Those after `commit` may be of
    /// entries that this log never gets.
    package mutating func recall(_ earlier: TermMarks, through commit: UInt64) {
        var kept = TermMarks()
        kept.starts = earlier.starts.filter { $0.index <= commit }
        kept.boundaries = earlier.boundaries.filter { $0.index <= commit }
        for i in kept.boundaries.indices where kept.boundaries[i].index == commit {
            kept.boundaries[i].fingerprint = 0
        }
        guard !contradicts(kept) else { return }
        let complete = boundaries.filter { $0.fingerprint != 0 }
        add(kept.starts)
        add(kept.boundaries)
        add(complete)
    }

    private mutating func add(_ new: [Start]) { starts = Self.merge(starts, new, by: \.term) }

    private mutating func add(_ new: [Boundary]) {
        boundaries = Self.merge(boundaries, new, by: \.term)
    }

    private static func merge<Mark>(_ old: [Mark], _ new: [Mark], by term: (Mark) -> UInt64)
        -> [Mark]
    {
        let all = old.filter { mark in !new.contains { term($0) == term(mark) } } + new
        return all.sorted { term($0) < term($1) }.suffix(termsMax)
    }

    /// Whether no log has the entries of both. Terms never fall within a log.
    package func contradicts(_ other: TermMarks) -> Bool {
        let hasRival = starts.contains { own in
            other.starts.contains { $0.term == own.term && $0 != own }
        }
        return hasRival || boundaries.contains { other.boundaries.contains(where: $0.isRival) }
            || hasLaterTerm(than: other) || other.hasLaterTerm(than: self) || isOutlived(by: other)
    }

    /// Whether the other's last term is too old to compare, but has begun after recent ones. Clocks
    /// can be wrong, so they decide only where the marks have run out.
    private func isOutlived(by other: TermMarks) -> Bool {
        guard starts.count == Self.termsMax, let last = other.starts.last,
            last.term < starts[0].term
        else { return false }
        return last.time > starts[Self.termsMax - Self.recentTermsMax].time
    }

    private func hasLaterTerm(than other: TermMarks) -> Bool {
        let theirs = other.entries
        return entries.contains { own in
            theirs.contains { own.index <= $0.index && own.term > $0.term }
        }
    }

    private var entries: [Position] {
        let sides = boundaries.flatMap { [($0.index - 1, $0.previousTerm), ($0.index, $0.term)] }
        return starts.map { ($0.index, $0.term) } + sides + [end]
    }
}

extension TermMarks: Equatable {
    /// Leaves out the end, so that a member notes its claim only when a term begins.
    package static func == (a: TermMarks, b: TermMarks) -> Bool {
        a.starts == b.starts && a.boundaries == b.boundaries
    }
}

// MARK: - Format

extension TermMarks {
    private static let startsPrefix = "terms="
    private static let boundariesPrefix = "firsts="

    /// The end and each start, and then each boundary, which a kvd before 0.5.1 ignores. Numbers
    /// are in hex.
    ///
    ///     terms=INDEX.TERM.INDEX.TERM.TIME.INDEX.TERM.TIME…
    ///     firsts=INDEX.TERM.PREVIOUS-TERM.FINGERPRINT…
    var text: String? {
        let numbers = [end.index, end.term] + starts.flatMap { [$0.index, $0.term, $0.time] }
        guard numbers != [0, 0] else { return nil }
        let firsts = boundaries.flatMap { [$0.index, $0.term, $0.previousTerm, $0.fingerprint] }
        return Self.startsPrefix + numbers.dottedHex
            + (firsts.isEmpty ? "" : " " + Self.boundariesPrefix + firsts.dottedHex)
    }

    /// Leaves out the marks of a word that is missing or malformed.
    init(words: some Collection<some StringProtocol>) {
        func numbers(after prefix: String) -> [UInt64] {
            words.first { $0.starts(with: prefix) }
                .flatMap { [UInt64](dottedHex: $0.dropFirst(prefix.count)) } ?? []
        }
        let terms = numbers(after: Self.startsPrefix)
        let firsts = numbers(after: Self.boundariesPrefix)
        guard terms.count % 3 == 2 else { return }
        end = (terms[0], terms[1])
        starts = stride(from: 2, to: terms.count, by: 3).suffix(Self.termsMax).map {
            Start(index: terms[$0], term: terms[$0 + 1], time: terms[$0 + 2])
        }
        guard firsts.count.isMultiple(of: 4) else { return }
        boundaries = stride(from: 0, to: firsts.count, by: 4).suffix(Self.termsMax)
            .map {
                Boundary(
                    index: firsts[$0], term: firsts[$0 + 1], previousTerm: firsts[$0 + 2],
                    fingerprint: firsts[$0 + 3])
            }
            .filter { $0.index > 0 }
    }
}
