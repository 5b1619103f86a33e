import DequeModule
import Platform
import RaftModel
import StateMachine

/// Lets a write into the log only if every member with this limit has the memory to apply it.
///
/// A measurement shows no write that is still on its way. So each voter may have its share of the
/// free memory in flight, counted by `MemoryDemand` and not by the size of the requests.
struct MemoryRoom {
    /// The share of the limit that writes in flight may fill, in percent.
    private static let growthPercent = MemoryLevel.exhaustedPercent
    /// The same for deletions, and for the writes that a full member needs to free itself.
    private static let lastPercent = 95
    /// A deletion of so many keys is never refused, so that any store can be emptied.
    static let smallDeletionCount = 1000
    /// The default of `--max-request-bytes`.
    private static let largeValueBytes = 3 << 19

    private let member: MemberID
    /// The admitted writes in the order of their ids, from the oldest that may still wait.
    private var inFlight = Deque<(id: UInt64, bytes: Int, ownBytes: Int)>()
    private var inFlightBytes = 0
    /// The same without the margins for copies.
    private var ownBytes = 0

    init(member: MemberID) { self.member = member }

    /// - Parameters:
    ///   - use: the last measurement.
    ///   - reservedBytes: the part of the store's reserve that counts as used.
    ///   - growth: is asked only if memory is short.
    func refusal(
        of demand: MemoryDemand, _ use: MemoryUse, reservedBytes: Int, voterCount: Int,
        growth: () -> Growth
    ) -> Refusal? {
        let lastRoom = use.bytes(percent: Self.lastPercent) - use.usedBytes
        let deletedMax = max(Self.smallDeletionCount, lastRoom / MemoryDemand.deletionBytes)
        if demand.deletedCount > deletedMax { return .deletionTooLarge(keysMax: deletedMax) }
        let room = use.bytes(percent: Self.growthPercent) - use.usedBytes - reservedBytes
        let allBytes = inFlightBytes + bytes(of: demand)
        guard demand.bytes > 0, allBytes > room / voterCount else { return nil }
        let share = (growth() == .none ? lastRoom : room) / voterCount
        if demand.bytes > share { return .memoryFull(member) }
        return allBytes > share ? .tooManyBytes(limit: share) : nil
    }

    mutating func admitted(_ demand: MemoryDemand, id: UInt64) {
        guard demand.bytes > 0 else { return }
        let bytes = bytes(of: demand) + min(1, demand.copyCount) * Self.largeValueBytes
        inFlight.append((id, bytes, demand.bytes))
        ownBytes += demand.bytes
        inFlightBytes += bytes
    }

    /// The writes in flight can enlarge the values that a command copies. The first of those counts
    /// only after its admission, so that a small member can take any such command.
    private func bytes(of demand: MemoryDemand) -> Int {
        demand.bytes + min(max(0, demand.copyCount - 1) * Self.largeValueBytes, ownBytes)
    }

    /// Forgets the writes that have their answer.
    mutating func update(_ proposals: borrowing Proposals) {
        while let oldest = inFlight.first, !proposals.isWaiting(oldest.id) {
            inFlight.removeFirst()
            inFlightBytes -= oldest.bytes
            ownBytes -= oldest.ownBytes
        }
        assert(inFlightBytes >= 0 && (inFlightBytes == 0) == inFlight.isEmpty)
    }
}
