/// Whether the v2 keys are those of an etcd 3 with v3 auth, which served them only with a flag.
///
/// The evidence does not last: the log is adopted, and etcd's database can be deleted. So a key in
/// the store records it, which also reaches new members and backups.
package enum V2Closure: Sendable {
    case open
    /// This run has seen it before the adoption.
    case found
    /// `StorePath.v2Closed` exists.
    case recorded
}
