import Raft
import RaftModel

/// The way in which members ask each other for the time.
///
///     follower   ── readIndex ───────────▶ leader      asked at a
///                ◀── readIndexResponse, t ──           the leader's time is at most t + (now - a)
///
/// The request's context holds a, and the answer's `toldTime` holds t.
enum TimeQuestion {
    /// Marks the contexts of questions. Those of reads are lower.
    private static let flag: UInt64 = 1 << 63

    /// The answer of a kvd before 0.3.
    static let noTime: Int64 = 0
    /// The answer of a leader whose first SYNC is not applied yet.
    static let timeIsComing: Int64 = 1

    static func context(askedAt time: Int64) -> UInt64 { UInt64(bitPattern: time) | flag }

    /// Returns nil if the request or response belongs to a read.
    static func askedAt(in message: Message) -> Int64? {
        guard let context = Raft.number(from: message.context), context >= flag else { return nil }
        return Int64(bitPattern: context & ~flag)
    }
}
