import Glibc
package import Platform

/// Reports how far a command is, from its second second on. Ends it at the memory limit.
package final class Progress: ReadProgress {
    private let show: ((String) -> Void)?
    private let startedAt = MachineClock.monotonicNanoseconds
    private var nextAt: Int64
    private var label = ""
    private var done = 0
    private var total = 0
    private var hasShown = false

    private static let limit = MemoryLimit.ofTool()
    static let ceiling = MemoryCeiling.ofProcess(limitBytes: limit?.bytes) { exitAtLimit() }
    private static let firstAfter: Int64 = 1_000_000_000
    private static let interval: Int64 = 200_000_000

    /// - Parameter show: gets lines that each replace the previous one, and an empty one at the
    ///   end. nil if there is no terminal.
    package init(_ show: ((String) -> Void)?) {
        self.show = show
        nextAt = startedAt + Self.firstAfter
    }

    package var memory: MemoryCeiling { Self.ceiling }

    package func begin(_ label: String, totalBytes: Int) {
        (self.label, total, done) = (label, totalBytes, 0)
    }

    package func add(_ bytes: Int) {
        done += bytes
        try? memory.advance(max(0, bytes))
        guard let show else { return }
        let now = MachineClock.monotonicNanoseconds
        guard now >= nextAt else { return }
        nextAt = now + Self.interval
        hasShown = true
        let percent = total > 0 ? " \(min(100, done * 100 / total)) %" : ""
        show("\(label)\(percent)  \(ByteText.size(done))")
    }

    /// Decoding copies a value twice.
    package func add(record bytes: Int) {
        try? memory.requireStep(2 * bytes)
        add(bytes)
    }

    /// The kernel would kill the process without a word. An error would let a reader go on with an
    /// older file, as after damage.
    private static func exitAtLimit() -> Never {
        // A terminal may show a line of progress.
        let text = """
            \(isatty(STDERR_FILENO) == 1 ? "\n" : "")error: the keys do not fit into the memory \
            limit of \(limit?.description ?? "the cgroup"). This command loads all \
            keys: give it the limit of a member\n
            """
        _ = write(STDERR_FILENO, text, text.utf8.count)
        exit(1)
    }

    func reached(_ bytes: Int, of totalBytes: Int) {
        total = totalBytes
        add(bytes - done)
    }

    package func end() {
        guard hasShown, let show else { return }
        hasShown = false
        show("")
    }
}
