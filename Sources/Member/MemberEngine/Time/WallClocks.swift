import RaftModel
import StateMachine

/// The wall clocks of the voters, as far as this member knows them. Members tell theirs with their
/// votes and their answers to heartbeats.
///
/// No single clock decides, so one that is wrong ends no lock early and moves no expiration. `now`
/// is monotonic nanoseconds throughout.
struct WallClocks {
    /// Smaller differences are left alone, so that expirations stay as they were told. It is more
    /// than the interval between SYNC commands, by which a `LogOrigin` can be off.
    static let tolerance: Int64 = 750_000_000
    /// How long a reading counts.
    private static let ageMax: Int64 = 5_000_000_000

    /// Each other member's wall time minus this machine's monotonic time.
    private var readings: [(member: MemberID, offset: Int64, at: Int64)] = []
    private var ownOffset: Int64?
    /// The last jump of this machine's wall clock.
    private(set) var lastJump: (nanoseconds: Int64, at: Int64)?

    mutating func heard(_ wall: Int64, from member: MemberID, now: Int64) {
        readings.removeAll { $0.member == member || now - $0.at > Self.ageMax }
        readings.append((member, wall &- now, now))
    }

    /// Looks for a jump of this machine's wall clock.
    mutating func readOwn(wall: Int64, now: Int64) {
        defer { ownOffset = wall &- now }
        guard let ownOffset else { return }
        let change = wall &- now &- ownOffset
        if change.magnitude > Self.tolerance { lastJump = (change, now) }
    }

    /// - Parameter voters: all of them, with this member.
    func poll(of voters: [MemberID], ownWall: Int64, now: Int64) -> Poll {
        let fresh = readings.filter { voters.contains($0.member) && now - $0.at <= Self.ageMax }
        let times = fresh.map { now &+ $0.offset } + [ownWall]
        return Poll(times: times.sorted(), own: ownWall, voterCount: max(voters.count, times.count))
    }

    /// The known clocks at one moment.
    struct Poll {
        /// In ascending order. Never empty.
        fileprivate let times: [Int64]
        fileprivate let own: Int64
        fileprivate let voterCount: Int

        private var quorum: Int { voterCount / 2 + 1 }

        /// A time that a quorum has reached; nil if fewer clocks are known.
        var reached: Int64? { times.count < quorum ? nil : times[times.count - quorum] }

        /// See `WallStamp.bound`. Unknown clocks may be ahead of all known ones. The other members'
        /// readings are late by the way of a message, and this member's own is not.
        private var bound: Int64? {
            times.count < quorum ? nil : max(own, times[voterCount - quorum])
        }

        /// Returns the stamp for a SYNC of this time.
        ///
        /// - Parameter offset: that of the last stamp.
        func stamp(time: Int64, offset: Int64) -> WallStamp {
            // The median, or the nearer one of two.
            let (low, high) = (times[(times.count - 1) / 2], times[times.count / 2])
            let median = min(max(time &+ offset, low), high)
            let wanted = median &- time
            guard (wanted &- offset).magnitude > WallClocks.tolerance else {
                return WallStamp(offset: offset, bound: bound)
            }
            let isNeeded = wanted.magnitude > WallClocks.tolerance
            return WallStamp(offset: isNeeded ? wanted : 0, bound: bound)
        }
    }
}
