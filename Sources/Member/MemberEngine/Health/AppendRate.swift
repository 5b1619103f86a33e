/// The rate of recent appends, as in etcd's `/v2/stats/self`.
package struct AppendRate: Equatable, Sendable {
    private struct Record: Equatable {
        var at: Int64
        var bytes: Int
    }

    /// As in etcd.
    private static let recordsMax = 200
    /// After this long without an append there is no rate.
    private static let silenceMax: Int64 = 1_000_000_000
    /// Older records do not count.
    private static let ageMax: Int64 = 60_000_000_000

    /// A ring once it is full. `oldest` is its first position.
    private var records: [Record] = []
    private var oldest = 0

    /// - Parameter now: monotonic nanoseconds, as in `perSecond`.
    mutating func add(bytes: Int, now: Int64) {
        let record = Record(at: now, bytes: bytes)
        if records.count < Self.recordsMax {
            if records.isEmpty { records.reserveCapacity(Self.recordsMax) }
            records.append(record)
        } else {
            records[oldest] = record
            oldest = (oldest + 1) % Self.recordsMax
        }
    }

    /// Returns nil if appends have stopped or there are too few.
    package func perSecond(now: Int64) -> (appends: Double, bytes: Double)? {
        var (first, last) = (Int64.max, Int64.min)
        var (count, bytes) = (0, 0)
        for record in records where now - record.at <= Self.ageMax {
            (first, last) = (min(first, record.at), max(last, record.at))
            count += 1
            bytes += record.bytes
        }
        guard count > 1, first < last, now - last <= Self.silenceMax else { return nil }
        let seconds = Double(last - first) / 1e9
        return (Double(count) / seconds, Double(bytes) / seconds)
    }
}
