import Platform
import StateMachine
import TextFormats
import V3Store

/// The point of a log at which a command takes the store.
package enum RestorePoint: Equatable, Sendable {
    /// After the last entry that is known to be committed.
    case end
    /// After this entry.
    case index(UInt64)
    /// Before the first SYNC of a later time. In Unix nanoseconds.
    case time(Int64)
    /// After the entry that gave the v3 store this revision.
    case revision(Int64)
    /// After the entry that gave the v2 store this index.
    case storeIndex(UInt64)

    /// Parses the flags, of which at most one may be set.
    ///
    /// - Parameter time: RFC 3339, Unix seconds, or a text such as `10 minutes ago`.
    package init(index: UInt64?, time: String?, revision: Int64? = nil) throws(DumpError) {
        switch (index, time, revision) {
        case (nil, nil, nil): self = .end
        case (0?, nil, nil): throw .usage("--at-index counts entries from 1.")
        case (let index?, nil, nil): self = .index(index)
        case (nil, let text?, nil): self = .time(try Self.nanoseconds(text))
        case (nil, nil, let revision?):
            guard revision > 0 else { throw .usage("--at-revision counts revisions from 1.") }
            self = .revision(revision)
        case (_?, _?, nil): throw .usage("Give --at-index or --at-time, not both.")
        case (_, _, _?): throw .usage("Give --at-revision without --at-index and --at-time.")
        }
    }

    /// False for a time, which only the next entry shows.
    func isReached(by state: MemberState) -> Bool {
        switch self {
        case .end, .time: false
        case .index(let index): state.appliedIndex == index
        case .storeIndex(let index): state.storeIndex >= index
        case .revision(let revision):
            state.v3.view.keys.revision >= revision && state.appliedIndex >= state.v3.skipsThrough
        }
    }

    private static func nanoseconds(_ text: String) throws(DumpError) -> Int64 {
        if let time = moment(text, now: WallClock.unixNanoseconds) { return time }
        if let seconds = Int64(text), (0..<9_000_000_000).contains(seconds) {
            return seconds * 1_000_000_000
        }
        throw .usage(
            "--at-time \(text) is no moment. Give it as 2026-11-27T10:00:00Z, as Unix seconds, or "
                + "as '10 minutes ago'.")
    }

    /// Parses RFC 3339, `10 minutes ago` or `1h30m ago` into Unix nanoseconds.
    package static func moment(_ text: String, now: Int64) -> Int64? {
        let words = text.split(separator: " ")
        guard words.last == "ago" else { return CivilTime.unixNanoseconds(rfc3339: text) }
        var age = words.count == 2 ? GoValue.duration(String(words[0])) : nil
        if words.count == 3, let count = UInt32(words[0]) {
            let units: [Substring: Int] = ["second": 1, "minute": 60, "hour": 3600, "day": 86_400]
            age = units[words[1].hasSuffix("s") ? words[1].dropLast() : words[1]]
                .map { .seconds($0 * Int(count)) }
        }
        guard let age, age >= .zero, age < .nanoseconds(now) else { return nil }
        return now - age.inNanoseconds
    }

    /// Returns a time in RFC 3339, without a fraction.
    package static func seconds(_ unixNanoseconds: Int64) -> String {
        CivilTime(unixSeconds: unixNanoseconds / 1_000_000_000).rfc3339
    }

    static func text(_ unixNanoseconds: Int64) -> String {
        CivilTime(unixNanoseconds: unixNanoseconds).rfc3339
    }
}
