/// How far a member can trust its state after a start. See `CatchingUp`.
package enum Standing: Sendable {
    /// The state may lack entries that were committed before the start. Requests wait.
    case behind
    /// The member finds no leader. Plain reads get its state, but no write may be judged by it.
    case alone
    case caughtUp
}
