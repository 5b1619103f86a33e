package import RaftModel

extension Raft {
    /// Lets a busy leader save messages and writes, because more entries are about to follow.
    ///
    ///     a new commit index   waits for the next entries, in the log and on the way to followers
    ///     new entries          wait until the ones sent before are durable here, so a follower
    ///                          gets one append for each sync of the leader
    ///
    /// A hold only delays, as a slow network or disk would, so it cannot affect safety. Raft has no
    /// clock: the owner takes a `Ready` without a hold soon after `isHoldingBack`.
    package struct AppendHold: Sendable {
        /// Followers that get everything at once.
        private let exempt: [MemberID]

        package init(except exempt: [MemberID]) { self.exempt = exempt }

        /// Whether the next append to `member` waits, in a log with this last and durable index.
        func delaysAppend(to member: Progress, lastIndex: UInt64, durableIndex: UInt64) -> Bool {
            guard member.state == .replicate, !member.isAppendDue, !exempt.contains(member.id)
            else { return false }
            return member.next > lastIndex || member.next - 1 > durableIndex
        }
    }

    /// `hold`, unless members change or another leader takes over: their steps wait for each other.
    var holdInForce: AppendHold? {
        role == .leader && transferTarget == .none && pendingConfIndex <= appliedIndex ? hold : nil
    }
}
