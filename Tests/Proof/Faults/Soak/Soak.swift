/// A soak test: real members under a mixed, moderate load for a long time. Detects growth.
///
///     SoakRun ──▶ KvdCluster (1 or 3 processes) ◀── SoakLoad: writers, readers, watchers, backups
///       │   restarts: SIGTERM and kill -9 in turn
///       │   every few seconds: a Sample of each member's memory, descriptors, threads and disk
///       ▼
///     SoakReport: the figures of the second half of the run, and which of them grew
///
/// The last member is restarted only in the first quarter, so in the second half it is a
/// long-running process with strict limits. The other members are restarted throughout the run.
package enum Soak {
    /// A run could not be completed, or a member ended by itself.
    package struct Failed: Error, CustomStringConvertible {
        package let description: String
    }
}
