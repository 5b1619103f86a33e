/// Chaos tests: real `kvd` processes under load and faults.
///
///     ChaosRun ── seed ──▶ one cluster after the other, one fault (or two) a round
///        │
///        ├─ ChaosCluster   the members: processes, data dirs, ports; started, killed, stopped
///        │     ├─ NameServer   their names: slow, silent, or with new addresses
///        │     └─ PeerProxy    between the members: cuts, delays and throttles each link
///        ├─ ClientLoad     clients that read, write and compare, one thread each
///        │     ├─ HistoryBook    their operations and results, by key
///        │     └─ Availability   the time to the first successful write after a fault
///        ├─ V3Observers    with the v3 API: watchers get each change once, and no lease ends early
///        └─ after each round   all faults end, and every key is read once more. Each key's
///                              history must be linearizable (`Linearizability`, as in kvd-sim),
///                              and all members must reach the same store
///
/// Three more modes answer one question each. `LeaderKills`: how long does `kill -9` of the leader
/// interrupt writes? `SingleKills`: does `kill -9` lose acknowledged writes? `DamageTrials`: is a
/// damaged data dir recovered or refused?
///
/// A run checks safety and that the cluster recovers. It checks no times, so a slow machine causes
/// no failure. A seed repeats the faults, but not the run, which also depends on the machine's
/// scheduler.
package enum Chaos {
    package static let millisecond: Int64 = 1_000_000
    package static let second: Int64 = 1_000_000_000
    /// The time limit for recovery after all faults have ended.
    package static let settlingTime = Duration.seconds(90)

    /// Independent streams of random numbers.
    enum Purpose {
        static let faults: UInt64 = 1
        static let clients: UInt64 = 2
        static let damages: UInt64 = 3
        static let kills: UInt64 = 4
    }
}

/// A check failed.
package struct ChaosError: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
