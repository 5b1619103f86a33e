/// Abuse tests: abusive clients against a real kvd, judged by the latency of a light client.
///
///     Scenario ──▶ AttackGroup, … ──▶ AbusiveClient: a thread, an epoll, many connections
///     name,        Scripts, number      │ runs each Script and counts the results
///     purpose      and rate             ▼
///     Trial ────────────────────────▶ ServerUnderAttack ◀── LightClient
///       │    before, during, after       a kvd process: RSS,    LoadGenerator's generator:
///       │                                descriptors, log       p99, failures
///       ▼
///     Outcome ──▶ a row of the table, and the limits that were exceeded
///
/// If the light client is too slow, its p99 is measured again during the same attack on a `Sink`.
///
/// The limits (`AbuseLimits`): the light client's p99 stays within five times its quiet value and
/// none of its requests fails. Memory and descriptors return to within a tenth of their earlier
/// values. The log shows no crash and does not grow with the attack.
package enum Abuse {}
