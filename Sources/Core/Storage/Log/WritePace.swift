import StorageIO

/// The write rate of work that can wait.
///
/// It writes and syncs small pieces, with pauses. One large flush would delay the syncs of the log.
public struct WritePace: Equatable, Sendable {
    /// Nil for full speed, with one sync at the end.
    var bytesPerSecond: Int?

    public static let unlimited = WritePace(bytesPerSecond: nil)

    public static func bytesPerSecond(_ bytes: Int) -> WritePace {
        precondition(bytes > 0)
        return WritePace(bytesPerSecond: bytes)
    }

    /// Returns the pause in nanoseconds after `bytes` were written in `elapsed` nanoseconds.
    func pause(after bytes: Int, elapsed: Int64) -> Int64 {
        guard let bytesPerSecond else { return 0 }
        return max(0, Int64(Double(bytes) / Double(bytesPerSecond) * 1e9) - elapsed)
    }
}
