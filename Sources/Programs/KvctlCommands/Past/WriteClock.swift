import DataDirTools
import KVClient

/// Converts between times and the revisions or indices of one API, as a member has noted them.
struct WriteClock {
    let client: KVClient
    let isV3: Bool

    var unit: String { isV3 ? "revision" : "index" }

    /// Returns the span of each number that the member knows a time of.
    func spans(of numbers: [UInt64]) async throws -> [UInt64: KVClient.WriteSpan] {
        var found: [UInt64: KVClient.WriteSpan] = [:]
        for start in stride(from: 0, to: numbers.count, by: 200) {
            let part = numbers[start...].prefix(200)
            let list = part.map { "\($0)" }.joined(separator: ",")
            let spans = try await client.writeSpans("api=\(isV3 ? 3 : 2)&of=\(list)") ?? []
            for number in part {
                found[number] = spans.first { $0.first <= number && number <= $0.last }
            }
        }
        return found
    }

    /// Returns the last number that is known to be older than the time, and the last that may be
    /// if the member has missed that time.
    func numbers(at nanoseconds: Int64) async throws -> ClosedRange<UInt64> {
        let time = nanoseconds / 1_000_000
        let spans = try await client.writeSpans("api=\(isV3 ? 3 : 2)&at=\(time)") ?? []
        guard let before = spans.first, before.to <= time else {
            let known = spans.first.map { "its times begin at \(Self.text($0.to))" }
            throw CommandError(
                "the member cannot determine what was written at \(Self.text(time)): "
                    + "\(known ?? "it keeps no times"). Give --to a \(unit), which kvctl history "
                    + "shows, or --from a data dir or an archive.")
        }
        if let next = spans.dropFirst().first, next.from < time - 2000 {
            Console.note(
                "kvctl: \(unit) \(next.first) to \(next.last) was written between "
                    + "\(Self.text(next.from)) and \(Self.text(next.to)), and counts as later.")
            // Old times are merged up to 1/500 of their age.
            let age = Console.unixNanoseconds / 1_000_000 - time
            if next.from < time - age / 500 { return before.last...max(before.last, next.last) }
        }
        return before.last...before.last
    }

    static func text(_ milliseconds: Int64) -> String {
        RestorePoint.seconds(milliseconds.multipliedReportingOverflow(by: 1_000_000).partialValue)
    }
}

extension KVClient.WriteSpan {
    /// One word. `<` marks a time that is only an upper bound.
    var text: String { (to - from > 2000 ? "<" : "") + WriteClock.text(to) }
}
