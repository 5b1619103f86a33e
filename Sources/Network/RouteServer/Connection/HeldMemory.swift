internal import ClientPort

/// The memory that one connection holds between two turns, and its share of the budget.
///
///     input      an incomplete request, and requests that wait
///     output     answers that the client has not taken, apart from events that watchers share
///
/// Large bodies and reads are refused while the budget is exceeded. Heads, small requests and the
/// answers to writes cannot be refused, so a connection whose share grows is closed once the others
/// hold twice the budget.
struct HeldMemory {
    /// A connection that holds no more is not charged.
    static var freeBytes: Int { 2 << 10 }

    /// The bytes of a head that has arrived in part.
    var headBytes = 0
    /// An upper bound of the unsent answers.
    var answerBytes = 0
    var sendQueue = SendQueues.Meter()
    private(set) var chargedBytes = 0
    private var share: Budget.Share?

    /// Returns false if the connection has to close.
    mutating func charge(_ bytes: Int, to budget: Budget) -> Bool {
        let before = exchange(&chargedBytes, with: bytes > Self.freeBytes ? bytes : 0)
        guard chargedBytes != before else { return true }
        if share == nil { share = Budget.Share(of: budget) }
        share?.resize(to: chargedBytes)
        return chargedBytes < before || budget.used - chargedBytes <= 2 * budget.limit
    }
}
