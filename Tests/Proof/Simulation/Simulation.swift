/// Simulates whole clusters in one thread, on virtual time, from one seed.
///
/// The members are real: their start, `MemberDriver`, `Engine`, log, vote record and snapshot
/// files. Time, network, power, threads, clients and the operator are simulated. So are the disks:
/// they are in memory and lose whatever POSIX lets a disk lose (`SimulatedStorage`).
///
///     Scenario                 seed, profile, conditions and planned faults
///        │
///     Simulator                takes the next event, carries it out and has it checked
///        ├─ EventQueue           what happens next on virtual time
///        ├─ Host                 a machine with a clock and a disk, and the member on it
///        │   └─ SimulatedPort      the member's client port with both APIs, in some profiles
///        ├─ Network              delays, loses, repeats and reorders messages
///        ├─ Workload             clients that write, read or watch, and check their answers
///        └─ Fault                what fails, when, and for how long
///        │
///     InvariantChecker         checks Raft's safety properties, durability, stores and watches
///        ├─ ReferenceState       applies every committed entry once, in order
///        ├─ ExpiryChecker        knows how long keys with a time to live must exist
///        ├─ V3Checker            applies v3 entries to plain models of keys, rights and leases
///        └─ KeyHistory           the operations on one key, which must be linearizable
///
/// A `Site` takes the `Simulator`'s place where an operator begins further histories.
///
/// The same scenario gives the same run, to the last bit; `Run.fingerprint` shows it. Network,
/// disks, clients and faults draw from random streams of their own, so a fault that is removed
/// from the plan does not change the other draws.
///
/// `Shrinker` shortens a run that failed. `Coverage` counts every kind of event, and each profile
/// lists those that must happen, so that a quiet run does not count as a success.
package enum Simulation {
    package static let millisecond: Int64 = 1_000_000
    /// The true time at the start of a run, in Unix nanoseconds.
    static let wallAtStart = 1_700_000_000 * second
    package static let second: Int64 = 1_000_000_000
}
