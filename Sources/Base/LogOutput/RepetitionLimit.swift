internal import Logging
internal import Synchronization

/// Keeps a repeating line from filling the disk: each distinct line is written at most once per
/// interval, with the number of repetitions that were left out.
///
///     … W | rafthttp: lost connection to peer 78b604e6cbc539bd [merged 412 repeated lines in 10s]
///
/// One limit serves all loggers of a process. If a line was left out and does not come again, its
/// count is written with the first line after its interval, or by `flush`.
///
/// Thread-safe. The number of remembered lines is bounded. Past it, the line that was written
/// longest ago is forgotten and its count is written.
package final class RepetitionLimit: Sendable {
    /// A line's identity. Metadata is not part of it, because values such as ports differ each
    /// time.
    struct Line: Hashable {
        let level: Logger.Level
        let package: String
        let message: String

        // A message can have a client's text, which is slow to normalize: see `cut(toBytes:)`.
        static func == (a: Line, b: Line) -> Bool {
            (a.level, a.package) == (b.level, b.package)
                && a.message.utf8.elementsEqual(b.message.utf8)
        }

        func hash(into hasher: inout Hasher) {
            var message = message
            message.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
        }
    }

    /// The number of repetitions left out, and the time that they span.
    struct Omission: Equatable {
        var count = 0
        var duration = Duration.zero

        /// The text appended to the line.
        var note: String {
            guard count > 0 else { return "" }
            let lines = count == 1 ? "line" : "lines"
            return " [merged \(count) repeated \(lines) in \(max(1, duration.components.seconds))s]"
        }
    }

    /// Tells the caller of `admit` which lines to write.
    struct Decision {
        /// The line's own omissions, or nil if the line is left out.
        var omission: Omission?
        /// Lines that were left out and did not come again within their interval.
        var overdue: [(line: Line, omission: Omission)] = []
    }

    private struct Memory {
        var writtenAt: ContinuousClock.Instant
        var leftOutCount = 0

        func omission(at now: ContinuousClock.Instant) -> Omission {
            Omission(count: leftOutCount, duration: writtenAt.duration(to: now))
        }
    }

    private struct State {
        var lines: [Line: Memory] = [:]
        /// The end of the first interval to expire, or nil if no line is remembered.
        var sweepDue: ContinuousClock.Instant?
    }

    static let rememberedLinesMax = 256

    private let interval: Duration
    private let state = Mutex(State())

    package init(interval: Duration = .seconds(10)) {
        precondition(interval > .zero, "an interval of zero would limit nothing")
        self.interval = interval
    }

    /// Decides whether to write a line. `now` is a parameter so that tests need not wait.
    func admit(_ line: Line, now: ContinuousClock.Instant = .now) -> Decision {
        state.withLock { state in
            var decision = Decision()
            if var known = state.lines[line], now < known.writtenAt + interval {
                known.leftOutCount += 1
                state.lines[line] = known
            } else {
                decision.omission = state.lines[line]?.omission(at: now) ?? Omission()
                state.lines[line] = Memory(writtenAt: now)
                state.sweepDue = state.sweepDue ?? now + interval
            }
            decision.overdue = sweep(&state, now)
            return decision
        }
    }

    /// Forgets all lines. Returns those with repetitions that were left out.
    func removeAll(now: ContinuousClock.Instant = .now) -> [(line: Line, omission: Omission)] {
        state.withLock { state in
            let all = state.lines
            state = State()
            return Self.leftOut(all, now)
        }
    }

    /// Forgets lines whose interval is over, and the oldest one if there are too many.
    private func sweep(
        _ state: inout State, _ now: ContinuousClock.Instant
    ) -> [(line: Line, omission: Omission)] {
        var forgotten: [Line: Memory] = [:]
        if let due = state.sweepDue, due <= now {
            forgotten = state.lines.filter { $0.value.writtenAt + interval <= now }
            for line in forgotten.keys { state.lines[line] = nil }
            state.sweepDue = state.lines.values.map { $0.writtenAt + interval }.min()
        }
        if state.lines.count > Self.rememberedLinesMax,
            let oldest = state.lines.min(by: { $0.value.writtenAt < $1.value.writtenAt })
        {
            state.lines[oldest.key] = nil
            forgotten[oldest.key] = oldest.value
        }
        return Self.leftOut(forgotten, now)
    }

    /// Returns the lines with omissions, in the order in which they were last written.
    private static func leftOut(
        _ lines: [Line: Memory], _ now: ContinuousClock.Instant
    ) -> [(line: Line, omission: Omission)] {
        lines.filter { $0.value.leftOutCount > 0 }
            .sorted { ($0.value.writtenAt, $0.key.message) < ($1.value.writtenAt, $1.key.message) }
            .map { ($0.key, $0.value.omission(at: now)) }
    }
}
