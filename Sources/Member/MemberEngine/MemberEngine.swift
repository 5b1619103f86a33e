/// One member's logic: proposals, persistence, applying entries, linearizable reads, and periodic
/// duties.
///
/// `Engine` is single-threaded. It does no I/O, reads no clock and starts no thread. Its owner,
/// `MemberDriver`, tells it the time, passes in work, pumps it once a turn, and carries out the
/// `Effects`:
///
///     client port ── propose, readLinearizably ──▶ ┌────────┐ ──▶ persist    the log's writer
///     peer port   ── receive(messages) ──────────▶ │ Engine │ ──▶ messages   the peers
///     log writer  ── persisted(through:) ────────▶ │        │ ──▶ answers    the clients
///     timer       ── tick ───────────────────────▶ └────────┘ ──▶ changes    the watchers
///
/// `propose` encodes a write once, as the data of its log entry. The pump appends all commands of a
/// turn together: one batch for the disk, one message for each follower. When an entry is committed
/// and durable here, its command is read in place and applied to the store. The client that waits
/// for the command's id gets the result.
///
/// A plain read uses `engine.state.readView` while `engine.isReadable`. After a restart this is
/// false until the store has everything that this member may have shown before. A linearizable read
/// waits for a read index, which all reads of a turn share.
///
/// The engine knows no store: see `StateMachine`. Its parts are values with private state:
///
///     Proposals/   commands from their arrival to their answer
///     Reads/       reads that wait; catching up after a start
///     Time/        the cluster's clock, on a leader and on a follower
///     Snapshots/   when one is due; a leader's; trimming the log; comparing the members' stores
///     Members/     conf changes, learners, this member's attributes, the cluster version
///     Health/      the leader, the disk, counters and log lines
///     V3/          questions to the leader, the time of leases, compaction and the quota
package enum MemberEngine {}
