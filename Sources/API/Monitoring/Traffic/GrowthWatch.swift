import StateMachine
import V3Model
import V3Store

/// Predicts when the v3 store reaches its quota, from its sizes in the last ten minutes.
struct GrowthWatch {
    /// One for each second. Times are monotonic nanoseconds.
    private var samples: [(at: Int64, bytes: Int, revision: Int64)] = []
    private var growing: (prefix: String, foundAt: Int64)?

    private static let second: Int64 = 1_000_000_000
    private static let samplesCount = 6...600
    /// The search for the prefix reads so many events, in about a millisecond.
    private static let eventsMax: Int64 = 2000

    /// Returns a problem if the store is half full, and will be full within an hour.
    mutating func problem(_ view: V3View, quota: Int?, now: Int64) -> Problem? {
        guard view.isOn, let quota else { return nil }
        let bytes = view.keys.quotaBytes
        if samples.last.map({ now - $0.at >= Self.second * 9 / 10 }) ?? true {
            if samples.count == Self.samplesCount.upperBound { samples.removeFirst() }
            samples.append((now, bytes, view.keys.revision))
        }
        guard (quota / 2..<quota).contains(bytes), !view.keys.hasAlarm(.noSpace), let rate,
            bytes > samples[max(0, samples.count - 60)].bytes,
            case let seconds = Double(quota - bytes) / rate, seconds < 3600
        else { return nil }
        let time =
            seconds < 90 ? "about a minute" : "about \(Int((seconds / 60).rounded())) minutes"
        // The status needs no password.
        let cause = view.users.isEnabled ? "" : "; \(prefix(view.keys, now: now)) grows most"
        return Problem(
            "quota-soon", "the v3 store will reach its quota in \(time)\(cause)",
            help: "stop the writer, which kvctl top shows. Then delete keys and compact, or raise "
                + "--quota-backend-bytes")
    }

    /// Bytes a second. Compactions make the size a saw, so this compares the lowest sizes of the
    /// two halves of the time.
    private var rate: Double? {
        guard samples.count >= Self.samplesCount.lowerBound else { return nil }
        let middle = samples.count / 2
        let lows = [samples[..<middle], samples[middle...]].map { $0.lazy.map(\.bytes).min() ?? 0 }
        guard lows[1] > lows[0] else { return nil }
        return Double(lows[1] - lows[0]) * 1e9 / Double(samples[middle].at - samples[0].at)
    }

    /// Returns the prefix with the most bytes among the newest events.
    private mutating func prefix(_ keys: RevisionView, now: Int64) -> String {
        if let growing, now - growing.foundAt < 3 * Self.second { return growing.prefix }
        var sizes: [[UInt8]: Int] = [:]
        let recent = samples[samples.count - min(60, samples.count / 2)]
        let first = max(recent.revision + 1, keys.revision - Self.eventsMax + 1)
        for event in keys.changes(from: first).prefix(Int(Self.eventsMax)) {
            let prefix = event.kv.withKey { Array(TrafficMeter.prefix(of: $0)) }
            sizes[prefix, default: 0] += event.kv.bytes.count
        }
        let largest = sizes.max { $0.value < $1.value }?.key ?? []
        let text = largest.isEmpty ? "the top level" : String(decoding: largest, as: UTF8.self)
        growing = (text, now)
        return text
    }
}
