import Platform
import Raft
import RaftModel

/// Recognizes a run of writes on a leader, during which Raft may hold appends back
/// (`Raft.AppendHold`). A single write, and the first ones of a run, go out at once.
///
/// A follower that has clients is exempt, because its answers wait for the commit index. `now` is
/// monotonic nanoseconds.
struct WriteRun {
    private let lengthMin: Int
    /// A longer pause ends a run; 0 if there are no runs.
    private let pauseMax: (inCluster: Int64, alone: Int64)
    private let exemption: Int64
    private var length = 0
    private var lastIndex: UInt64 = 0
    /// Since when all entries are applied; nil if some are not.
    private var idleSince: Int64?
    private var clientsSeenAt: [MemberID: Int64] = [:]
    private var exempt: [MemberID] = []
    private var isReleasing = false

    init(_ settings: HoldSettings?) {
        lengthMin = settings?.runLengthMin ?? .max
        pauseMax = (
            settings?.limit(isAlone: false).inNanoseconds ?? 0,
            settings?.limit(isAlone: true).inNanoseconds ?? 0
        )
        exemption = settings?.exemption.inNanoseconds ?? 0
    }

    /// Returns the hold for the next pump.
    mutating func nextHold(lastIndex: UInt64, isAlone: Bool, now: Int64) -> Raft.AppendHold? {
        let pauseMax = isAlone ? pauseMax.alone : pauseMax.inCluster
        guard pauseMax > 0 else { return nil }
        if let idleSince, now - idleSince > pauseMax { length = 0 }
        if lastIndex != self.lastIndex { (self.lastIndex, length) = (lastIndex, length &+ 1) }
        defer { isReleasing = false }
        return length >= lengthMin && !isReleasing ? Raft.AppendHold(except: exempt) : nil
    }

    mutating func pumped(isIdle: Bool, now: Int64) { idleSince = isIdle ? idleSince ?? now : nil }

    /// The next pump holds nothing back.
    mutating func release() { isReleasing = true }

    /// A member has sent a proposal or a read.
    mutating func sawClient(of member: MemberID, now: Int64) {
        guard exemption > 0 else { return }
        if clientsSeenAt.updateValue(now, forKey: member) == nil { exempt.append(member) }
    }

    mutating func tick(now: Int64) {
        guard !exempt.isEmpty else { return }
        clientsSeenAt = clientsSeenAt.filter { now - $0.value <= exemption }
        exempt.removeAll { clientsSeenAt[$0] == nil }
    }
}
