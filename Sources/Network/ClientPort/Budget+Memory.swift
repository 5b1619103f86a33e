internal import MemberEngine
package import Platform

/// The memory of large requests and responses: bodies of HTTP/1, calls of the gateway, long
/// transactions, sorted ranges and lists of leases. gRPC's messages have a cap of their own.
extension Budget {
    private static let bytesWithoutLimit = 2 << 30

    /// One for the process, as its memory limit is.
    package static let requestMemory = Budget(limit: bytesWithoutLimit)

    /// Follows a measurement, which is nil if the member has no limit.
    ///
    /// Either share can sort all keys, because the store leaves a reserve for each of them.
    package func fit(to use: MemoryUse?) {
        guard let use else { return limit = Self.bytesWithoutLimit }
        let isFull = use.usedBytes >= use.bytes(percent: MemoryLevel.fullPercent)
        limit = use.limitBytes / (isFull ? 24 : 6)
    }
}
