internal import MemberEngine
package import Platform
internal import Synchronization

/// The memory of large requests and responses: bodies of HTTP/1, calls of the gateway, long
/// transactions, sorted ranges and lists of leases. gRPC's messages have a cap of their own.
extension Budget {
    private static let bytesWithoutLimit = 2 << 30
    private static let fullness = Atomic(false)

    /// One for the process, as its memory limit is.
    package static let requestMemory = Budget(limit: bytesWithoutLimit)

    package static var isMemberFull: Bool { fullness.load(ordering: .relaxed) }

    /// Follows a measurement, which is nil if the member has no limit.
    ///
    /// Either share can sort all keys, because the store leaves a reserve for each of them.
    package static func fit(to use: MemoryUse?) {
        let isFull = use.map { $0.usedBytes >= $0.bytes(percent: MemoryLevel.fullPercent) } ?? false
        fullness.store(isFull, ordering: .relaxed)
        requestMemory.limit = use.map { $0.limitBytes / (isFull ? 24 : 6) } ?? bytesWithoutLimit
    }
}
