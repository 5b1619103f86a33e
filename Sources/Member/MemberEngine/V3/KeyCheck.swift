package import RaftModel

/// The result of the last comparison with the other members of a shared log.
package struct KeyCheck: Equatable, Sendable {
    package enum Verdict: String, Sendable {
        /// No hash could be compared. While an etcd is a member, only an etcd's counts.
        case pending
        case equal
        /// Members differ, and it is open which of them are right.
        case unclear
        /// This member is being repaired.
        case differs
    }

    package var verdict = Verdict.pending
    package var revision: Int64 = 0
    /// The members with another state than this one.
    package var differing: [MemberID] = []
    /// The reason for the last repair since this member's start.
    package var difference: String?
    /// Why the last attempt to fetch an etcd's state has failed.
    package var repairFailure: String?
    /// Why the etcds' metrics or roles cannot be read.
    package var accessFailure: String?

    package init() {}
}
