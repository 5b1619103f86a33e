/// A progress bar on standard error. It appears only on a terminal, and only for slow operations.
final class ProgressLine {
    private let total: Int
    private var done = 0
    private var shownAt = ContinuousClock.now
    private var isVisible = false

    init(total: Int) { self.total = total }

    func advance() {
        done += 1
        let now = ContinuousClock.now
        guard Console.showsProgress, now - shownAt > .milliseconds(200) else { return }
        (shownAt, isVisible) = (now, true)
        Console.draw("\r\u{1b}[K" + Self.text(done: done, total: total), toErrors: true)
    }

    static func text(done: Int, total: Int) -> String {
        let filled = total > 0 ? done * 30 / total : 0
        let bar =
            String(repeating: "█", count: filled) + String(repeating: "░", count: 30 - filled)
        return "\(bar) \(done) of \(total)"
    }

    func clear() {
        if isVisible { Console.draw("\r\u{1b}[K", toErrors: true) }
        isVisible = false
    }
}
