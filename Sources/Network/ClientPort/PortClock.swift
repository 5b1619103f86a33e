internal import Platform

/// The clocks by which a `ClientPort` and its services decide, in nanoseconds. They are the
/// machine's, unless the simulator gives its own.
package struct PortClock {
    package protocol Source: AnyObject {
        var monotonic: Int64 { get }
        var sinceBoot: Int64 { get }
        var wall: Int64 { get }
    }

    private let source: (any Source)?

    package init(_ source: (any Source)? = nil) { self.source = source }

    /// Measures durations.
    package var monotonic: Int64 { source?.monotonic ?? MachineClock.monotonicNanoseconds }
    /// The engine counts by this clock, which goes on while the machine sleeps.
    var sinceBoot: Int64 { source?.sinceBoot ?? MachineClock.sinceBootNanoseconds }
    /// Unix time.
    package var wall: Int64 { source?.wall ?? WallClock.unixNanoseconds }
}
