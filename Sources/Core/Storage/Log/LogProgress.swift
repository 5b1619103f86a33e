/// Reports the progress of a recovery.
final class LogProgress {
    private let total: Int
    private let onProgress: (_ bytesRead: Int, _ bytesTotal: Int) -> Void
    private var read = 0

    init(total: Int, onProgress: @escaping (_ bytesRead: Int, _ bytesTotal: Int) -> Void) {
        self.total = total
        self.onProgress = onProgress
    }

    /// The end of a segment may be read twice, so the sum can exceed the total.
    func add(_ count: Int) {
        read = min(read + count, total)
        onProgress(read, total)
    }

    func finish() {
        guard read < total else { return }
        read = total
        onProgress(total, total)
    }
}
