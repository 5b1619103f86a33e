import Synchronization

/// A load has ended because it would exceed the memory limit.
package struct MemoryShortage: Error, CustomStringConvertible {
    package init() {}

    package var description: String { "the data do not fit into the memory limit" }
}

/// Gets the size of each piece that a load has read.
package typealias LoadProgress = (_ bytes: Int) -> Void

/// Ends a load before the kernel would kill the process. It measures the resident size, so no
/// estimate can refuse data that fit.
package final class MemoryCeiling: Sendable {
    package static let unlimited = MemoryCeiling(bytesMax: .max) { nil }
    /// The smallest keys take almost this many times as much memory as in a file or an entry.
    package static let growthMax = 16

    private static let unmeasuredBytesMax = 4 << 20
    /// The next piece's share of the margin.
    private static let pieceBytes = 2 << 20

    private let bytesMax: Int
    private let briefBytes: Int
    private let residentBytes: @Sendable () -> Int?
    private let unmappedBytes: @Sendable () -> Int?
    private let onShortage: @Sendable () -> Void
    /// The input that certainly fits, by the last measurement.
    private let allowedBytes = Atomic(0)

    /// - Parameters:
    ///   - briefBytes: what `requireBriefly` may take above `bytesMax`.
    ///   - unmappedBytes: the address space that is left, if that is limited.
    package init(
        bytesMax: Int, briefBytes: Int = 0, onShortage: @escaping @Sendable () -> Void = {},
        residentBytes: @escaping @Sendable () -> Int?,
        unmappedBytes: @escaping @Sendable () -> Int? = { AddressSpace.limited?.roomBytes() }
    ) {
        (self.briefBytes, self.unmappedBytes) = (briefBytes, unmappedBytes)
        (self.bytesMax, self.onShortage, self.residentBytes) = (bytesMax, onShortage, residentBytes)
    }

    /// - Parameters:
    ///   - limitBytes: nil if this process has no limit.
    ///   - onShortage: is called before the error is thrown, on any thread of the load.
    package static func ofProcess(
        limitBytes: Int?, onShortage: @escaping @Sendable () -> Void = {}
    ) -> MemoryCeiling {
        guard let limitBytes else { return unlimited }
        let bytesMax = limitBytes - marginBytes(of: limitBytes)
        return MemoryCeiling(bytesMax: bytesMax, onShortage: onShortage) {
            ProcessMemory().residentBytes()
        }
    }

    /// The part of a limit that is left for the next piece, the page tables and the program's code.
    package static func marginBytes(of limitBytes: Int) -> Int {
        min(5 << 20, max(3 << 20, limitBytes / 12)) + limitBytes / 128
    }

    package var isLimited: Bool { bytesMax < .max }

    /// Measures the bytes that are left. They are negative above the ceiling.
    package func roomBytes() -> Int { roomBytes(adding: 0) }

    private func roomBytes(adding extraBytes: Int) -> Int {
        let room = bytesMax - (residentBytes() ?? 0) + extraBytes
        guard isLimited, let unmapped = unmappedBytes() else { return room }
        return min(room, unmapped - Self.marginBytes(of: bytesMax))
    }

    /// Whether a load can afford buffers of `bytes` that only make it faster. A store that has
    /// filled the limit must still fit beside them.
    package func canSpare(_ bytes: Int = 0) -> Bool { roomBytes() > (48 << 20) + 12 * bytes }

    /// Throws unless `bytes` more fit.
    package func require(_ bytes: Int = 0) throws(MemoryShortage) { try require(bytes, adding: 0) }

    private func require(_ bytes: Int, adding extraBytes: Int) throws(MemoryShortage) {
        var room = roomBytes(adding: extraBytes)
        if room < bytes {
            Heap.trim()
            room = roomBytes(adding: extraBytes)
        }
        guard room >= bytes else {
            onShortage()
            throw MemoryShortage()
        }
        allowedBytes.store(
            min((room - bytes) / Self.growthMax, Self.unmeasuredBytesMax), ordering: .relaxed)
    }

    /// Like `require`, for memory that is freed before the load ends.
    package func requireBriefly(_ bytes: Int) throws(MemoryShortage) {
        try require(bytes, adding: min(bytes, briefBytes))
    }

    /// Throws unless one step of a load can take `bytes`, which may reach into the margin. It is
    /// called before a value is copied, and leaves small ones to `advance`.
    package func requireStep(_ bytes: Int) throws(MemoryShortage) {
        if bytes > Self.pieceBytes / 4 { try require(max(0, bytes - Self.pieceBytes)) }
    }

    /// Takes the size of each piece that a load has read. Measures more often as the room shrinks.
    package func advance(_ bytes: Int) throws(MemoryShortage) {
        if allowedBytes.subtract(bytes, ordering: .relaxed).newValue < 0 { try require() }
    }

    /// Whether a load can take `bytes` that the size of its input does not show.
    package func admits(_ bytes: Int) -> Bool {
        (try? bytes > Self.pieceBytes / 8 ? require(bytes) : advance(bytes)) != nil
    }

    /// Whether a load can keep a copy of the piece that it has read.
    package func admitsCopy(of bytes: Int) -> Bool {
        (try? requireStep(bytes)) != nil && (try? advance(bytes)) != nil
    }
}
