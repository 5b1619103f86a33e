/// Reports the progress of a recovery.
final class LogProgress {
    private let total: Int
    private let tell: (_ bytesRead: Int, _ bytesTotal: Int) -> Void
    private var read = 0

    init(total: Int, tell: @escaping (_ bytesRead: Int, _ bytesTotal: Int) -> Void) {
        self.total = total
        self.tell = tell
    }

    /// The end of a segment may be read twice, so the sum can exceed the total.
    func add(_ count: Int) {
        read = min(read + count, total)
        tell(read, total)
    }

    func finish() {
        guard read < total else { return }
        read = total
        tell(total, total)
    }
}
