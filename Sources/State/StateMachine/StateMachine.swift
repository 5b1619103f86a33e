/// Applies committed entries to a member's state, and encodes that state for snapshots.
///
///     committed entry ─▶ MemberState.apply ─▶ Applied      the result, for the waiting client
///                          ├─ LogCommand     what kind of entry it is
///                          ├─ Store          the keys of v2
///                          ├─ V3State        the keys, leases and users of v3
///                          ├─ Membership     the members, which are also in the store, below /0
///                          └─ ClusterClock   the time by which keys expire
///
/// `LookAhead` loads the memory of the next entries, and `PlainWriteEntry` reads the usual write of
/// v3 in place. Both only save time.
///
///     MemberState.image ─▶ StateImage ─▶ StateEncoder ─▶ bytes of a snapshot      any thread
///     bytes ─▶ StateDecoder ─▶ StateImage ─▶ MemberState.restore
///                └─ DecodingJob        the values of one piece, for the threads of a pool
///     bytes ─▶ StateSurvey ─▶ MemoryEstimate ◀─ entries      for a state that is too large
///
/// Only this target and the APIs know a store. Engine, driver and daemon use the types in `Seam`:
///
///     API ── Proposal ───────▶ engine ── entry ──▶ MemberState
///     API ◀─ CommandResult, StateChanges, ReadView ──┘
///            ClusterCommand    the engine's own commands: time, attributes, version, learners
///            Allowance         the memory that short entries may take: see `Surplus`
///
/// Deterministic: the same entries give the same state on every member and in every tool. No I/O,
/// logging or Raft. `MemberEngine` applies what Raft commits, `kvd-dump` the committed part of a
/// log.
package enum StateMachine {}
