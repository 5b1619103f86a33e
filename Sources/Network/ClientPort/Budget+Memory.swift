internal import MemberEngine
package import Platform
internal import Synchronization

/// The memory of requests and responses: incomplete requests and unsent answers of HTTP, calls of
/// the gateway, long transactions, sorted ranges and lists of leases. gRPC has a cap of its own.
extension Budget {
    private static let bytesWithoutLimit = 2 << 30
    /// From this share of the memory limit on, the number of connections does not grow.
    private static let lastPercent = 90
    private static let isFull = Atomic(false)
    private static let isAtEnd = Atomic(false)

    /// One for the process, as its memory limit is.
    package static let requestMemory = Budget(limit: bytesWithoutLimit)

    /// The kernel's memory for responses, which is not resident. See `SendQueues`.
    static let sendQueues = Budget(limit: .max)

    package static var isMemberFull: Bool { isFull.load(ordering: .relaxed) }

    static var isMemoryAtEnd: Bool { isAtEnd.load(ordering: .relaxed) }

    /// Follows a measurement, which is nil if the member has no limit.
    package static func fit(to use: MemoryUse?) {
        let share = use.map(requestShare)
        isFull.store(share?.isLeast ?? false, ordering: .relaxed)
        isAtEnd.store(
            use.map { $0.usedBytes >= $0.bytes(percent: lastPercent) } ?? false, ordering: .relaxed)
        requestMemory.limit = share?.bytes ?? bytesWithoutLimit
        sendQueues.limit = use.map(sendQueueShare) ?? .max
    }

    private static func sendQueueShare(at use: MemoryUse) -> Int {
        max(use.limitBytes / 64, min(use.limitBytes / 4, (use.limitBytes - use.residentBytes) / 2))
    }

    /// A request takes up to twice its size while its buffer grows, and it may fit into none of the
    /// heap's free pieces. So requests get at most a third of what is not resident.
    ///
    /// The least share can sort all keys, because the store leaves a reserve for each of them.
    package static func requestShare(at use: MemoryUse) -> (bytes: Int, isLeast: Bool) {
        guard use.usedBytes < use.bytes(percent: MemoryLevel.fullPercent), !use.isFragmented else {
            return (use.limitBytes / 24, true)
        }
        return (min(use.limitBytes / 6, (use.limitBytes - use.residentBytes) / 3), false)
    }
}
