/// The memory that this process may use, and the setting that an operator would change.
package struct MemoryLimit: Equatable, Sendable, CustomStringConvertible {
    /// An empty member needs a quarter of this.
    package static let bytesMin = 32 << 20

    /// A server has fewer threads than this, also while it loads a state.
    private static let serverThreadCount = 28 + 2 * min(24, Processors.usableCount)

    package let bytes: Int
    private let source: String

    /// - Parameter flag: `--max-memory-bytes`, which overrides the cgroup, but not a ulimit.
    package static func ofServer(flag: Int?, group: @autoclosure () -> ControlGroup = .init())
        -> MemoryLimit?
    {
        let set = flag.map { MemoryLimit(bytes: $0, source: "--max-memory-bytes") }
        return withinAddressSpace(set ?? of(group()), threadCount: serverThreadCount)
    }

    package static func ofTool() -> MemoryLimit? {
        withinAddressSpace(of(ControlGroup()), threadCount: 0)
    }

    package var description: String { "\(bytes >> 20) MB, set by \(source)" }

    private static func of(_ group: ControlGroup) -> MemoryLimit? {
        group.memoryLimit().map { MemoryLimit(bytes: $0, source: "the cgroup") }
    }

    private static func withinAddressSpace(_ limit: MemoryLimit?, threadCount: Int) -> MemoryLimit?
    {
        guard let bytes = AddressSpace.limited?.memoryBytes(threadCount: threadCount),
            bytes < limit?.bytes ?? .max
        else { return limit }
        return MemoryLimit(bytes: bytes, source: "ulimit -v or -d")
    }
}
