/// The limits of a request of the v3 API.
package struct V3Limits: Equatable, Sendable {
    /// `--max-request-bytes` if it is set, and otherwise etcd's default.
    package var requestBytesMax = 3 << 19
    /// `--max-txn-ops`
    package var operationsMax = 128
    package var progressInterval = WatchProgress.intervalByDefault

    /// An entry has to fit a message of the peer streams, with room to spare.
    private static let requestBytesRange = 1...1 << 25

    static let definition = FlagDefinition(
        "max-txn-ops", .unsigned(0...UInt64(Int64.max)), default: "128", .etcd3, since: "3.3",
        "The most comparisons, and operations in a branch, of a v3 transaction.")

    init() {}

    init(_ arguments: ServerArguments, setFlags: Set<String>) {
        operationsMax = Int(clamping: arguments.maxTxnOps)
        progressInterval = WatchProgress.interval(arguments, setFlags: setFlags)
        guard setFlags.contains("max-request-bytes") else { return }
        let (wanted, range) = (Int(clamping: arguments.maxRequestBytes), Self.requestBytesRange)
        requestBytesMax = min(max(wanted, range.lowerBound), range.upperBound)
    }
}
