package import RaftModel

/// A request that only the leader can answer, and that needs no log entry. The answer is a number.
package enum LeaderQuestion: Equatable, Sendable {
    /// Starts a lease's time anew. The answer is its TTL in seconds.
    case renewLease(Int64)
    /// The answer is the whole seconds that a lease has left.
    case timeOfLease(Int64)
    /// The answer is 1 if a learner has the log, else 0.
    case isCaughtUp(MemberID)

    /// The answer about a lease that does not exist.
    package static let noLease: Int64 = -1
}
