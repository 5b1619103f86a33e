internal import MemberEngine
package import Platform
internal import Synchronization

/// The memory of requests and responses: incomplete requests and unsent answers of HTTP, calls of
/// the gateway, long transactions, sorted ranges and lists of leases. gRPC has a cap of its own.
extension Budget {
    private static let bytesWithoutLimit = 2 << 30
    /// From this share of the memory limit on, the number of connections does not grow.
    private static let lastPercent = 90
    /// The share of its memory limit that the process uses; 0 without a limit.
    private static let usedPercent = Atomic(0)

    /// One for the process, as its memory limit is.
    package static let requestMemory = Budget(limit: bytesWithoutLimit)

    package static var isMemberFull: Bool {
        usedPercent.load(ordering: .relaxed) >= MemoryLevel.fullPercent
    }

    static var isMemoryAtEnd: Bool { usedPercent.load(ordering: .relaxed) >= lastPercent }

    /// Follows a measurement, which is nil if the member has no limit.
    ///
    /// Either share can sort all keys, because the store leaves a reserve for each of them.
    package static func fit(to use: MemoryUse?) {
        usedPercent.store(
            use.map { $0.usedBytes * 100 / max(1, $0.limitBytes) } ?? 0, ordering: .relaxed)
        requestMemory.limit =
            use.map { $0.limitBytes / (isMemberFull ? 24 : 6) } ?? bytesWithoutLimit
    }
}
