internal import MemberEngine
package import Platform
internal import Synchronization

/// The memory of requests and responses: incomplete requests and unsent answers of HTTP, calls of
/// the gateway, long transactions, sorted ranges and lists of leases. gRPC has a cap of its own.
extension Budget {
    private static let bytesWithoutLimit = 2 << 30
    /// From this share of the memory limit on, the number of connections does not grow.
    private static let lastPercent = 90
    /// From this resident share on, the heap is trimmed, so its free part lies in small pieces.
    private static let fragmentedPercent = 80
    private static let isFull = Atomic(false)
    private static let isAtEnd = Atomic(false)

    /// One for the process, as its memory limit is.
    package static let requestMemory = Budget(limit: bytesWithoutLimit)

    package static var isMemberFull: Bool { isFull.load(ordering: .relaxed) }

    static var isMemoryAtEnd: Bool { isAtEnd.load(ordering: .relaxed) }

    /// Follows a measurement, which is nil if the member has no limit.
    package static func fit(to use: MemoryUse?) {
        isFull.store(use.map(leavesLittle) ?? false, ordering: .relaxed)
        isAtEnd.store(
            use.map { $0.usedBytes >= $0.bytes(percent: lastPercent) } ?? false, ordering: .relaxed)
        requestMemory.limit = use.map(requestBytes) ?? bytesWithoutLimit
    }

    /// A request takes up to twice its size while its buffer grows, and it may fit into none of the
    /// heap's free pieces. So requests get at most a third of what is not resident.
    ///
    /// The least share can sort all keys, because the store leaves a reserve for each of them.
    package static func requestBytes(at use: MemoryUse) -> Int {
        let least = use.limitBytes / 24
        guard !leavesLittle(use) else { return least }
        return max(least, min(use.limitBytes / 6, (use.limitBytes - use.residentBytes) / 3))
    }

    private static func leavesLittle(_ use: MemoryUse) -> Bool {
        use.usedBytes >= use.bytes(percent: MemoryLevel.fullPercent)
            || use.residentBytes >= use.bytes(percent: fragmentedPercent)
    }
}
