/// The counts of one `TrafficMeter` in about a second.
struct TrafficBatch: Sendable {
    let meter: ObjectIdentifier
    let nanoseconds: Int64
    /// Whether reads and watches were counted, too.
    let isWhole: Bool
    var rows: [(section: TrafficSection, row: TrafficRow)] = []
}

/// Turns batches into rates, and into the bytes of the last hour. Its memory is bounded.
struct TrafficLedger {
    private struct Period {
        let start: Int64
        var written: [TrafficRow.ID: TrafficRow] = [:]
    }

    /// The last whole batches of each meter.
    private var latest: [ObjectIdentifier: [TrafficBatch]] = [:]
    private var periods: [Period] = []

    private static let batchesMax = 3
    private static let periodNanoseconds: Int64 = 600_000_000_000
    /// A period keeps so many rows of each section, and has up to twice as many in between.
    static let keptRowsMax = 200

    mutating func add(_ batch: TrafficBatch, now: Int64) {
        latest[batch.meter] =
            batch.isWhole ? (latest[batch.meter] ?? []).suffix(Self.batchesMax - 1) + [batch] : nil
        periods.removeAll { now - $0.start >= 6 * Self.periodNanoseconds }
        if periods.last.map({ now - $0.start >= Self.periodNanoseconds }) ?? true {
            periods.append(Period(start: now))
        }
        let last = periods.count - 1
        for (section, row) in batch.rows where row.writtenBytes > 0 {
            let empty = TrafficRow(api: row.api, name: row.name)
            var total = empty
            (total.totalBytes, total.writer) = (row.writtenBytes, row.writer)
            periods[last].written[row.id(in: section), default: empty].add(total)
        }
        guard periods[last].written.count > 6 * Self.keptRowsMax else { return }
        let kept = Dictionary(grouping: periods[last].written, by: \.key.section).values.flatMap {
            $0.sorted { $0.value.totalBytes > $1.value.totalBytes }.prefix(Self.keptRowsMax)
        }
        periods[last].written = Dictionary(uniqueKeysWithValues: kept.map { ($0.key, $0.value) })
    }

    /// Forgets the rates of an earlier time of measuring.
    mutating func restart() { latest = [:] }

    var report: TrafficReport {
        var report = TrafficReport()
        for period in periods {
            for (id, row) in period.written { report.add(row, to: id.section) }
        }
        for batches in latest.values {
            let seconds = Double(max(1, batches.reduce(0) { $0 + $1.nanoseconds })) / 1e9
            var sums: [TrafficRow.ID: TrafficRow] = [:]
            for (position, batch) in batches.enumerated() {
                for (section, var row) in batch.rows {
                    if position < batches.count - 1 { row.watches = 0 }
                    sums[row.id(in: section), default: TrafficRow(api: row.api, name: row.name)]
                        .add(row)
                }
            }
            func rate(_ count: Int) -> Int { Int((Double(count) / seconds).rounded(.up)) }
            for (id, var row) in sums {
                (row.calls, row.slowCalls) = (rate(row.calls), rate(row.slowCalls))
                row.writtenBytes = rate(row.writtenBytes)
                report.add(row, to: id.section)
            }
        }
        report.trim()
        return report
    }
}
