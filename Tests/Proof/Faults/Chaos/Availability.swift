import Synchronization

/// Measures how long a fault interrupts writes: the time to the next success, and the longest time
/// without one.
package final class Availability: Sendable {
    private struct State {
        var faultAt: UInt64?
        /// When the fault had taken effect. Only later requests count.
        var countsFrom: UInt64 = 0
        var servedAt: UInt64?
        var lastAt: UInt64 = 0
        var longest: UInt64 = 0
    }

    private let state = Mutex(State())

    package init() {}

    /// Causes a fault that may interrupt writes.
    package func during<Result>(_ fault: () throws -> Result) rethrows -> Result {
        let faultAt = ClientLoad.now
        // A member can take seconds to stop, and the writes of that time end a silence, too.
        state.withLock {
            $0 = State(faultAt: faultAt, countsFrom: .max, lastAt: faultAt, longest: $0.longest)
        }
        let result = try fault()
        state.withLock { $0.countsFrom = ClientLoad.now }
        return result
    }

    func acknowledged(askedAt: UInt64, answeredAt: UInt64) {
        state.withLock {
            guard let faultAt = $0.faultAt, answeredAt >= faultAt else { return }
            if answeredAt > $0.lastAt {
                $0.longest = max($0.longest, answeredAt - $0.lastAt)
                $0.lastAt = answeredAt
            }
            guard $0.servedAt == nil, askedAt >= $0.countsFrom else { return }
            $0.servedAt = answeredAt
        }
    }

    /// The time from the fault to the first success of a later request; nil if there is none yet.
    package var gap: Duration? {
        state.withLock {
            guard let faultAt = $0.faultAt, let servedAt = $0.servedAt else { return nil }
            return .nanoseconds(Int64(servedAt - faultAt))
        }
    }

    /// The longest time without a success since the fault.
    package var longestSilence: Duration {
        state.withLock { .nanoseconds(Int64($0.longest)) }
    }
}

/// A set of durations, with their quantiles.
package struct Distribution: Sendable {
    package private(set) var all: [Duration] = []

    package init() {}

    package mutating func add(_ duration: Duration) { all.append(duration) }

    package var count: Int { all.count }
    package var max: Duration { all.max() ?? .zero }

    /// The smallest duration that is not exceeded by `share` of all.
    package func quantile(_ share: Double) -> Duration {
        let sorted = all.sorted()
        guard !sorted.isEmpty else { return .zero }
        let place = Int((Double(sorted.count) * share).rounded(.up)) - 1
        return sorted[Swift.min(Swift.max(place, 0), sorted.count - 1)]
    }

    package func share(within bar: Duration) -> Double {
        all.isEmpty ? 1 : Double(all.count { $0 <= bar }) / Double(all.count)
    }
}

extension Duration {
    package var milliseconds: Int {
        Int(components.seconds) * 1000 + Int(components.attoseconds / 1_000_000_000_000_000)
    }
}
