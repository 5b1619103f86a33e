/// A load on either API, as `BenchRun` drives it.
package protocol LoadPlan: Sendable {
    var threadCount: Int { get }
    var keyCount: Int { get }
    var valueKind: ValueKind { get set }
    var limit: LoadLimit { get }
    var warmup: Duration { get }
    /// The total for all connections, or nil to send the next request after each response.
    var ratePerSecond: Int? { get }
    /// The load that writes every key once.
    var preloading: Self { get }

    /// Throws `.badOption` with the first option that is out of range.
    func validate() throws(BenchError)
    /// Does a share of the load on the calling thread.
    func work(_ share: WorkShare) throws(BenchError) -> Recorder
}

/// When a run ends.
package enum LoadLimit: Equatable, Sendable {
    case duration(Duration)
    case requests(Int)
}
