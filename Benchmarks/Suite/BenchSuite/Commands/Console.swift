import LoadGenerator
import Glibc

/// Standard error: notes and the progress line. Standard output is for results.
enum Console {
    static var isTerminal: Bool { isatty(STDERR_FILENO) == 1 }

    static func write(_ text: String) {
        _ = text.withCString { Glibc.write(STDERR_FILENO, $0, strlen($0)) }
    }

    static func note(_ text: String) { write("kvd-bench: \(text)\n") }

    static func show(_ progress: Progress) {
        let phase = progress.isPreload ? "  preload" : progress.isWarmup ? "  warm-up" : ""
        let events = progress.eventCount > 0 ? "  \(progress.eventCount) events" : ""
        note(
            "\(progress.elapsed.components.seconds) s  \(Int(progress.ratePerSecond)) req/s  "
                + "\(progress.successCount) done  \(progress.failureCount) errors\(events)\(phase)")
    }
}

/// Shows the suite's current step. Updates one line on a terminal, and otherwise prints a line
/// every ten seconds.
struct SuiteProgress {
    let expectedSeconds: Int
    private let start = MonotonicClock.now()
    private var lastLine: Nanoseconds = 0

    private static let lineInterval: Nanoseconds = 10_000_000_000

    init(expectedSeconds: Int) { self.expectedSeconds = expectedSeconds }

    mutating func show(_ step: String) {
        let now = MonotonicClock.now()
        let line =
            "\(Self.time(Int((now - start) / 1_000_000_000))) of about "
            + "\(Self.time(expectedSeconds))  \(step)"
        if Console.isTerminal {
            Console.write("\r\u{1B}[K\(line)")
        } else if now - lastLine >= Self.lineInterval || lastLine == 0 {
            lastLine = now
            Console.write(line + "\n")
        }
    }

    func end() { if Console.isTerminal { Console.write("\r\u{1B}[K") } }

    private static func time(_ seconds: Int) -> String {
        "\(seconds / 60):" + (seconds % 60 < 10 ? "0" : "") + "\(seconds % 60)"
    }
}
