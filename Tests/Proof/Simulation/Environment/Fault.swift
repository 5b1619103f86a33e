/// Something that fails, or that an operator does, at one moment of a run.
///
/// `draw` seeds all further choices, such as the affected host. They are made when the time comes,
/// so they depend on this fault and the state of the cluster only.
package struct Fault: Equatable, Sendable, CustomStringConvertible {
    package enum Kind: String, CaseIterable, Sendable {
        // Parts of the network are cut for `duration`.
        case split, oneWay, bridge, flapping, isolateLeader
        /// The messages of one member wait for a third of `duration`, as in a stalled connection.
        case congestion
        // A member ends, and starts again after `duration`.
        case kill, powerLoss, powerLossAtCall, killLeader, powerLossOfAll
        /// All members are down for ten times `duration`, while their wall clocks go on.
        case outage
        /// All members lose power right after one has acknowledged a write. That one starts at
        /// once, and the others after five times `duration`.
        case loneRestart
        /// A member ends for good and stays in the cluster, once in a run. The leader loses its
        /// note of known kvds, is down for `duration`, and is cut off for six times as long.
        case absence
        /// A member gets SIGTERM, and starts again after `duration`.
        case stop
        // A disk is full or slow for `duration`, or one call fails.
        case diskFull, diskSlow, diskError
        /// The log of one member or of all finishes no write for five times `duration`.
        case diskStall
        /// A member is near or at its memory limit for four times `duration`.
        case memoryShort
        /// Bits in a file of a stopped member flip. In a `MixedSite`, a running state changes.
        case rot
        /// A process does nothing for `duration`, as after SIGSTOP.
        case pause
        case clockJump, clockDrift
        // An operator changes the cluster.
        case addMember, removeMember, updateMember, transfer, snapshot
        // An operator of a `Site` begins another history, or returns to an earlier one.
        case backup, restore, recover, force, wipe, oldDirectory
        /// A restore whose result is checked, and never started.
        case restoreDrill
        /// All members begin while some links are down, and one of them soon begins again.
        case beginTwice
        /// The volumes of all members are copied, or a majority goes back to such copies.
        case copy, revert
    }

    package var kind: Kind
    /// Virtual nanoseconds.
    package var at: Int64
    package var duration: Int64
    package var draw: UInt64

    package init(_ kind: Kind, at: Int64, duration: Int64, draw: UInt64) {
        (self.kind, self.at, self.duration, self.draw) = (kind, at, duration, draw)
    }

    package var description: String {
        let milliseconds = duration / Simulation.millisecond
        return "\(Trace.time(at))  \(kind.rawValue) for \(milliseconds) ms, draw \(draw)"
    }
}
