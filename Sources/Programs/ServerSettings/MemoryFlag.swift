/// `--max-memory-bytes`.
enum MemoryFlag {
    /// An empty member needs a quarter of this. A smaller number was meant as megabytes.
    private static let bytesMin: UInt64 = 32 << 20

    static let definition = FlagDefinition(
        "max-memory-bytes", .unsigned(0...UInt64(Int64.max)), default: "0", .own, since: "kvd 0.1",
        "The memory limit. At three quarters of it, writes that would grow the store are refused. "
            + "0: the limit of the cgroup, if it has one.")

    static func faults(in values: FlagValues) -> [ConfigurationError] {
        guard let bytes = UInt64(values.text(definition.name)), (1..<bytesMin).contains(bytes)
        else {
            return []
        }
        return [
            ConfigurationError(
                .check, "-max-memory-bytes[\(bytes)] should be 0, or at least \(bytesMin)",
                advice: "It counts bytes: 1 GiB is \(1 << 30).")
        ]
    }
}
