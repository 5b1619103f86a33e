/// Recognizes clients that send each plain read as soon as the last one is answered. A trip to the
/// engine for each would set their rate. Times are monotonic nanoseconds.
struct ReadPace {
    private static let gapMax: Int64 = 1_000_000
    private static let (scoreMin, scoreMax): (Int64, Int64) = (8, 64)

    private var answeredAt = Int64.min / 2
    /// The reads that followed at once, minus those that would have fitted into the pauses. So a
    /// slow client whose reads arrive in bunches makes no series.
    private var score: Int64 = 0

    /// Counts a read, and returns whether it is one of a series.
    mutating func isInSeries(now: Int64) -> Bool {
        let gap = now - exchange(&answeredAt, with: now)
        score =
            gap < Self.gapMax ? min(score + 1, Self.scoreMax) : max(score - gap / Self.gapMax, 0)
        return score >= Self.scoreMin
    }

    /// A read that the engine ran is answered.
    mutating func answered(now: Int64) { answeredAt = now }
}
